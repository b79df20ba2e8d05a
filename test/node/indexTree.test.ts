/** The index's tree against a plain map: with several users, compactions, and damage to its file. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { isDamagedIndexError } from '../../src/core/errors.js';
import { INDEX_KEY_BYTES_MAX } from '../../src/core/limits.js';
import type { KeyValue } from '../../src/core/ports.js';
import { restoreIndexFile, saveIndexFile } from '../../src/node/index/indexFiles.js';
import { openKeyValue, wipeKeyValue } from '../../src/node/index/keyValue.js';
import { bytes, rejects, text, throws } from '../conform/expect.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { Seeded } from '../sim/random.js';
import { varyThresholds } from '../support/thresholds.js';

const ALL = { from: Uint8Array.of(0), to: Uint8Array.of(255) };
const SEED = Number(process.env['SEED'] ?? 1);

function randomKey(random: Seeded): Uint8Array {
  const name = `${random.int(0, 5_000)}é`;
  return bytes(random.chance(0.01) ? name.padEnd(INDEX_KEY_BYTES_MAX - 1, 'x') : name);
}

function randomChanges(random: Seeded, removedShare = 0.2) {
  const value = (): Uint8Array =>
    new Uint8Array(random.int(0, random.chance(0.01) ? 150_000 : 60)).fill(random.int(0, 255));
  return Array.from(
    { length: random.int(1, 200) },
    () => [randomKey(random), random.chance(removedShare) ? null : value()] as const,
  );
}

describe('the index’s tree', () => {
  varyThresholds();

  let folder: string;
  let dir: string;
  let file: string;
  const users: KeyValue[] = [];
  const open = async (): Promise<KeyValue> => {
    const map = await openKeyValue(dir);
    users.push(map);
    return map;
  };
  const closeAll = () => Promise.all(users.splice(0).map((user) => user.close()));
  const put = (map: KeyValue, value: string): void => map.write([[bytes('key'), bytes(value)]]);
  beforeEach(() => {
    folder = tempFolder();
    dir = `${folder}/index`;
    file = `${dir}/index.mdb`;
  });
  afterEach(async () => {
    await closeAll();
    removeFolder(folder);
  });

  for (const seed of [SEED, SEED + 1]) {
    it(`agrees with a plain map through compactions and compression, seed ${seed}`, async () => {
      const [random, model] = [new Seeded(seed), new SimKeyValue()];
      const [idle, ...active] = [await open(), await open(), await open()];
      let shrinks = 0;
      for (let round = 0; round < 200; round++) {
        const changes = randomChanges(random, round < 120 ? 0.2 : 0.9);
        const { size } = fs.statSync(file);
        for (const map of [model, random.pick(active)]) map.write(changes);
        if (fs.statSync(file).size < size) shrinks += 1;
        if (round % 50 === 49) await saveIndexFile(dir, `${dir}/copy`, ([first]) => first! < 0x34);
        const reader = random.pick(active);
        reader.renew();
        const [from, to] = [randomKey(random), randomKey(random)];
        const range = { from, to, reverse: random.bool(), limit: 60 };
        assert.deepEqual([...reader.range(range)], [...model.range(range)]);
        assert.deepEqual(reader.get(to), model.get(to));
      }
      assert.ok(shrinks >= 2, `${shrinks} compactions`);
      assert.equal(idle.isWiped!(), false);
      idle.verify!();
      assert.deepEqual([...idle.range(ALL)], [...model.range(ALL)]);
      idle.write([...model.range(ALL)].map(([each]) => [each, null]));
      assert.deepEqual([...idle.range(ALL)], []);
    });
  }

  // The file is damaged after it was opened, so that the check at opening doesn't hide those of reads.
  it('never returns a wrong pair after a flipped bit, a cut or a zeroed page', async () => {
    const [random, model, writer] = [new Seeded(SEED), new SimKeyValue(), await open()];
    for (let round = 0; round < 4; round++) {
      const changes = randomChanges(random).filter(([, value]) => (value?.length ?? 0) < 20_000);
      for (const map of [model, writer]) map.write(changes);
      if (round === 2) await saveIndexFile(dir, `${folder}/copy`, () => true);
    }
    const [whole, expected] = [fs.readFileSync(file), [...model.range(ALL)]];
    let noticedByReads = 0;
    for (let trial = 0; trial < 150; trial++) {
      await closeAll();
      fs.writeFileSync(file, whole);
      const map = await open();
      const at = random.int(0, trial % 50 === 0 ? 255 : whole.length - 1);
      let damaged = Buffer.from(whole);
      if (trial % 3 === 0) damaged[at]! ^= 1 << random.int(0, 7);
      else if (trial % 3 === 1) damaged = damaged.subarray(0, at);
      else damaged.fill(0, at, Math.min(at + 4_096, whole.length));
      fs.writeFileSync(file, damaged);
      let count = 0;
      try {
        for (const pair of map.range(ALL)) assert.deepEqual(pair, expected[count++]);
        assert.equal(count, expected.length);
      } catch (error) {
        if (!isDamagedIndexError(error)) throw error;
        noticedByReads += 1;
      }
      throws(() => map.verify!(), 'damage');
      throws(() => map.get(bytes('key')), 'damage');
      throws(() => put(map, 'more'), 'damage');
      await rejects(openKeyValue(dir), 'damage');
    }
    assert.ok(noticedByReads > 50, `${noticedByReads}`);
  });

  it('refuses an older file that was put back, when it is opened and while it is open', async () => {
    const map = await open();
    put(map, 'first');
    const older = fs.readFileSync(file);
    put(map, 'second');
    fs.writeFileSync(file, older);
    await rejects(openKeyValue(dir), 'damage');
    map.renew();
    throws(() => map.get(bytes('key')), 'damage');
  });

  it('keeps a reader’s snapshot until it is renewed', async () => {
    const [writer, reader] = [await open(), await open()];
    put(writer, 'first');
    reader.get(bytes('other'));
    put(writer, 'second');
    assert.equal(text(reader.get(bytes('key'))), 'first');
    reader.renew();
    assert.equal(text(reader.get(bytes('key'))), 'second');
  });

  it('ignores what a killed writer has left', async () => {
    const map = await open();
    put(map, 'first');
    fs.appendFileSync(file, 'half');
    assert.equal(text((await open()).get(bytes('key'))), 'first');
    put(map, 'second');
    assert.equal(text((await open()).get(bytes('key'))), 'second');
  });

  it('shares its file with the copy, which outlasts later writes and a torn end', async () => {
    const [map, copy, long] = [await open(), `${dir}/copy`, 'A long text. '.repeat(1_000)];
    put(map, long);
    const receipt = (await saveIndexFile(dir, copy, () => true))!;
    const { size, nlink } = fs.statSync(file);
    assert.deepEqual([size < 1_000, nlink], [true, 2]);
    put(map, 'later');
    fs.truncateSync(file, size + 1);
    map.noteDamage!();
    assert.ok(await restoreIndexFile(dir, copy, receipt));
    assert.equal(text((await open()).get(bytes('key'))), long);
    fs.truncateSync(copy, size - 1);
    assert.equal(await restoreIndexFile(dir, copy, receipt), false);
  });

  it('counts as wiped once a new index or an older copy has its place', async () => {
    const old = await open();
    fs.writeFileSync(`${file}-new`, 'left by a killed compaction');
    await wipeKeyValue(dir);
    assert.deepEqual(fs.readdirSync(dir), ['lock']);
    const map = await open();
    put(map, 'first');
    const receipt = await saveIndexFile(dir, `${dir}/copy`, () => true);
    put(map, 'second');
    assert.deepEqual([old.isWiped!(), map.isWiped!()], [true, false]);
    assert.ok(await restoreIndexFile(dir, `${dir}/copy`, receipt!));
    assert.equal(map.isWiped!(), true);
    assert.equal(text((await open()).get(bytes('key'))), 'first');
  });
});
