/** The index without LMDB: its conversion, its compaction, and the users that have it open meanwhile. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import type * as Lmdb from 'lmdb';
import type { KeyValue } from '../../src/core/ports.js';
import { restoreIndexFile, saveIndexFile } from '../../src/node/index/indexFiles.js';
import { openKeyValue, wipeKeyValue } from '../../src/node/index/keyValue.js';
import { convertToTree } from '../../src/node/index/treeMap.js';
import { bytes, text, throws } from '../conform/expect.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { SimKeyValue } from '../sim/keyvalue.js';
import { Seeded } from '../sim/random.js';
import { needs } from '../support/needs.js';

const ALL = { from: Uint8Array.of(0), to: Uint8Array.of(255) };

describe('the index as a tree in a plain file', () => {
  let dir: string;
  let file: string;
  const users: KeyValue[] = [];
  const open = async (): Promise<KeyValue> => users[users.push(await openKeyValue(dir)) - 1]!;
  const put = (map: KeyValue, value: string): void => map.write([[bytes('key'), bytes(value)]]);
  beforeEach(function () {
    dir = tempFolder();
    file = `${dir}/index.mdb`;
    // Windows can't replace an open file, and LMDB needs no semaphores there.
    needs(this, 'signals');
  });
  afterEach(async () => {
    for (const user of users.splice(0)) await user.close();
    removeFolder(dir);
  });

  async function converted(): Promise<KeyValue> {
    const map = await open();
    convertToTree(file);
    put(map, 'first');
    return map;
  }

  // Macs with Apple's processors have the larger pages.
  for (const pageSize of [4_096, 16_384]) {
    it(`agrees with a model through conversion and compactions, from pages of ${pageSize} bytes`, async () => {
      const lmdb = createRequire(import.meta.url)('lmdb') as typeof Lmdb;
      await lmdb.open({ path: file, pageSize, noSync: true }).close();
      const [random, model] = [new Seeded(pageSize), new SimKeyValue()];
      const [idle, ...active] = [await open(), await open(), await open()];
      const key = (): Uint8Array => bytes(`${random.int(0, 5_000)}é`);
      const value = (): Uint8Array =>
        new Uint8Array(random.int(0, random.chance(0.01) ? 150_000 : 60)).fill(random.int(0, 255));
      let shrinks = 0;
      for (let round = 0; round < 200; round++) {
        if (round === 40) convertToTree(file);
        const changes = Array.from(
          { length: random.int(1, 200) },
          () => [key(), random.chance(0.2) ? null : value()] as const,
        );
        const { size } = fs.statSync(file);
        for (const map of [model, random.pick(active)]) map.write(changes);
        if (fs.statSync(file).size < size) shrinks += 1;
        const reader = random.pick(active);
        reader.renew();
        const range = { from: key(), to: key(), reverse: random.bool(), limit: 60 };
        assert.deepEqual([...reader.range(range)], [...model.range(range)]);
        assert.deepEqual(reader.get(range.to), model.get(range.to));
      }
      assert.ok(shrinks >= 2, `${shrinks} compactions`);
      assert.equal(idle.isWiped!(), false);
      idle.renew();
      assert.deepEqual([...idle.range(ALL)], [...model.range(ALL)]);
      idle.write([...model.range(ALL)].map(([each]) => [each, null]));
      assert.deepEqual([...idle.range(ALL)], []);
    });
  }

  it('keeps a reader’s snapshot until it is renewed', async () => {
    const [writer, reader] = [await converted(), await open()];
    reader.get(bytes('other'));
    put(writer, 'second');
    assert.equal(text(reader.get(bytes('key'))), 'first');
    reader.renew();
    assert.equal(text(reader.get(bytes('key'))), 'second');
  });

  it('ignores what a killed writer has left, and notices a damaged node', async () => {
    const map = await converted();
    fs.appendFileSync(file, 'half');
    assert.equal(text((await open()).get(bytes('key'))), 'first');
    put(map, 'second');
    assert.equal(text((await open()).get(bytes('key'))), 'second');
    const content = fs.readFileSync(file);
    fs.writeFileSync(file, content.fill(0, content.length - 2));
    const later = await open();
    throws(() => later.get(bytes('key')), 'damage');
  });

  it('counts as wiped once a new index or an older copy has its place', async () => {
    const old = await converted();
    fs.writeFileSync(`${file}-new`, 'left by a killed compaction');
    wipeKeyValue(dir);
    assert.deepEqual(fs.readdirSync(dir), []);
    const map = await converted();
    const checksum = await saveIndexFile(dir, `${dir}/copy`);
    put(map, 'second');
    assert.deepEqual([old.isWiped!(), map.isWiped!()], [true, false]);
    assert.ok(restoreIndexFile(dir, `${dir}/copy`, checksum!));
    assert.equal(map.isWiped!(), true);
    assert.equal(text((await open()).get(bytes('key'))), 'first');
  });
});
