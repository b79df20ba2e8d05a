/** A change of several commits is all or nothing, at whichever step its process ends. */
import assert from 'node:assert/strict';
import { utf8 } from '../../src/core/bytes.js';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { openReplica } from '../../src/repo/openReplica.js';
import { setThresholds } from '../support/assignable.mjs';
import { treeOf } from './agreement.js';
import type { Device } from './device.js';
import { killedAt } from './killedAt.js';
import { World } from './world.js';

const NOTE = 'split-changes';
/** With these, a text of a few lines takes several commits, in several segments. */
const SMALL = [
  ['core/limits.ts OP_GROUP_OPS_TARGET', 3],
  ['core/limits.ts SEGMENT_BYTES_MAX', 900],
  ['core/limits.ts SYNC_RUN_BYTES_TARGET', 60],
  ['tree/text/textOps.ts TEXT_OP_BYTES_TARGET', 200],
] as const;
/** Such a change is folded from its log, and not from memory. */
const LARGE = [...SMALL, ['core/limits.ts OP_GROUP_BYTES_TARGET', 500]] as const;

const lines = (word: string): string =>
  Array.from({ length: 30 }, (_, at) => `Line ${at} of the ${word} text.\n`).join('');
const [OLD, EDITED, NEW] = [lines('old'), lines('edited'), lines('new')];

const commit = (device: Device) => device.work.commit({ message: 'work' });
const textInView = ({ replica: { view } }: Device, path: string): string | null => {
  const entry = view.entry(path);
  return entry && view.text(entry.node);
};
const logBytes = async ({ ports: { storage } }: Device): Promise<number> => {
  const sizes = await Promise.all((await storage.list('logs')).map((file) => storage.size(file)));
  return sizes.reduce((sum: number, size) => sum + size!, 0);
};

/** Bea has edited one file, and added another. */
async function beforeTheCommit() {
  const world = await World.begin(1, 2);
  const [ann, bea] = world.devices as [Device, Device];
  ann.files.save('a.md', OLD);
  await commit(ann);
  await world.sync(bea, ann);
  world.passTime();
  bea.files.save('a.md', EDITED);
  bea.files.save('b.md', NEW);
  return { world, ann, bea };
}

/** Bea edits both files again. Ann must get exactly those, and no further file. */
async function checkWorkGoesOn(world: World, said: string): Promise<void> {
  const [ann, bea] = world.devices as [Device, Device];
  world.passTime();
  bea.files.save('a.md', `First.\n${EDITED}`);
  bea.files.save('b.md', `First.\n${NEW}`);
  const typed = treeOf(bea.files);
  await commit(bea);
  await world.sync(bea, ann);
  for (const { files } of [ann, bea]) assert.deepEqual(treeOf(files), typed, said);
  assert.deepEqual((await fsck(bea.replica, { full: true })).problems, [], said);
  assert.equal(await bea.ports.storage.read(NOTE), null, said);
}

/** Kills the commit at the first step that leaves some of its parts, but not all. */
async function halfWritten() {
  const whole = await beforeTheCommit();
  const before = await logBytes(whole.bea);
  await commit(whole.bea);
  const middle = (before + (await logBytes(whole.bea))) / 2;
  for (let step = 1; ; step++) {
    const setUp = await beforeTheCommit();
    assert.ok(await killedAt(setUp.bea, step, () => commit(setUp.bea)));
    if ((await logBytes(setUp.bea)) > middle) return { ...setUp, before };
  }
}

describe('a change of several commits', () => {
  beforeEach(() => setThresholds(new Map(SMALL)));
  afterEach(() => setThresholds(new Map()));

  for (const [size, thresholds] of Object.entries({ small: SMALL, large: LARGE })) {
    for (const end of ['kill', 'power cut']) {
      it(`that is ${size} is whole or absent after a ${end} at any step`, async () => {
        setThresholds(new Map(thresholds));
        const outcomes = new Set<string>();
        for (let step = 1; ; step++) {
          const { world, bea } = await beforeTheCommit();
          if (!(await killedAt(bea, step, () => commit(bea)))) break;
          if (end === 'power cut') {
            bea.cutPower();
            bea.restart();
          }
          const written = await logBytes(bea);
          await bea.open();
          await bea.work.updateFiles();
          const texts = [textInView(bea, 'a.md'), textInView(bea, 'b.md')];
          const isAbsent = texts[1] === null;
          assert.deepEqual(texts, isAbsent ? [OLD, null] : [EDITED, NEW], `step ${step}`);
          outcomes.add(!isAbsent ? 'whole' : (await logBytes(bea)) < written ? 'cut' : 'absent');
          await checkWorkGoesOn(world, `step ${step}`);
        }
        assert.deepEqual([...outcomes].sort(), ['absent', 'cut', 'whole']);
      });
    }
  }

  it('is taken back also if the command that takes it back is killed', async () => {
    for (let step = 1; ; step++) {
      const { world, bea, before } = await halfWritten();
      const recover = () => bea.open().then(() => bea.work.updateFiles());
      if (!(await killedAt(bea, step, recover))) break;
      await recover();
      assert.equal(await logBytes(bea), before, `step ${step}`);
      await checkWorkGoesOn(world, `step ${step}`);
    }
  });

  it('is taken back after the disk has filled up', async () => {
    const { world, bea } = await beforeTheCommit();
    const before = await logBytes(bea);
    const { storage } = bea.ports;
    const appendAll = storage.appendAll.bind(storage);
    storage.appendAll = async (writes) => {
      if ((await logBytes(bea)) > before) bea.disk.capacityBytes = 0;
      return appendAll(writes);
    };
    await assert.rejects(commit(bea), { code: 'disk_full' });
    assert.ok((await logBytes(bea)) > before);
    [storage.appendAll, bea.disk.capacityBytes] = [appendAll, Infinity];
    assert.equal((await bea.work.status()).changes.length, 2);
    await checkWorkGoesOn(world, 'in the same process');
  });

  it('leaves nothing in the cache of a process that has read the log meanwhile', async () => {
    const { bea } = await beforeTheCommit();
    setThresholds(new Map([...SMALL, ['core/limits.ts SEGMENT_BYTES_MAX', 100_000]]));
    bea.files.save('c.md', 'Short.\n');
    await bea.work.commit({ message: 'short', under: ['c.md'] });
    const log = bea.replica.author.writingLog();
    const { seq } = bea.replica.history.log(log)!.stored;
    const { storage } = bea.ports;
    const reader = await openReplica(bea.ports);
    const appendAll = storage.appendAll.bind(storage);
    storage.appendAll = async (writes) => {
      const [write] = writes;
      if (!write!.path.startsWith('logs/')) return appendAll(writes);
      await appendAll([{ ...write!, bytes: write!.bytes.subarray(0, -1) }]);
      reader.refresh();
      reader.history.commitOnce({ log, seq });
      throw new Error('torn');
    };
    await assert.rejects(commit(bea), /torn/);
    storage.appendAll = appendAll;
    // The same files again, so the new records have the places and lengths of the old ones.
    await commit(bea);
    reader.catchUp();
    const next = { log, seq: seq + 1 };
    assert.equal(reader.history.commitOnce(next).id, bea.replica.history.record(next)!.id);
  });

  it('stays once an earlier program has indexed its parts, which others may have', async () => {
    const { bea } = await halfWritten();
    const note = (await bea.ports.storage.read(NOTE))!;
    await bea.ports.storage.remove(NOTE);
    await bea.open();
    await bea.work.updateFiles();
    const indexed = await logBytes(bea);
    await bea.ports.storage.replace(NOTE, note);
    await bea.replica.transact(() => bea.replica.foldMissing());
    assert.equal(await logBytes(bea), indexed);
    assert.equal(await bea.ports.storage.read(NOTE), null);
  });

  for (const text of ['', '[{"dev":"..","epoch":"..","seq":0,"segment":0,"offset":0}]', '[null]']) {
    it(`cuts nothing for the damaged note ${JSON.stringify(text)}`, async () => {
      const { world, bea } = await beforeTheCommit();
      const before = await logBytes(bea);
      await bea.ports.storage.replace(NOTE, utf8(text));
      await bea.reindex();
      assert.equal(await logBytes(bea), before);
      await checkWorkGoesOn(world, text);
    });
  }
});
