/** A new copy writes its files with one sync of the disk, and survives a kill or power cut at any step. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { FILES_PER_BATCH } from '../../src/tree/write/batches.js';
import type { SimWorkDir, Step } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';
import { killedAt } from '../simulation/killedAt.js';
import { World } from '../simulation/world.js';
import { ALL_ROUNDS } from '../support/seed.js';

const NOTE = 'one\ntwo\nthree\nfour\n';
const MINE = { 'mine.txt': 'file 7\n' };

/** Calls `listener` before each step of the device's working directory. */
function listen({ work }: Device, listener: (step: Step, path: string) => void): void {
  const dir = work.dir as SimWorkDir;
  const { before } = dir;
  dir.before = (step, path) => (listener(step, path), before(step, path));
}

describe('a new copy of many files', () => {
  let [world, ann, bea] = [] as unknown as [World, Device, Device];
  let all: Readonly<Record<string, string>>;

  before(async () => {
    world = await World.begin(1, 2);
    [ann, bea] = [world.device(0), world.device(1)];
    for (let at = 0; at < FILES_PER_BATCH; at++) ann.files.save(`many/${at}.txt`, `file ${at}\n`);
    ann.files.save('docs/note.md', NOTE);
    ann.files.symlink('docs/link', 'note.md');
    ann.files.save('top.txt', 'top\n');
    world.passTime();
    await ann.work.commit({ message: null });
    await world.exchange(new ReplicaStore(bea.replica), new ReplicaStore(ann.replica), bea.clock);
    all = ann.files.all();
  });

  /** A device that has all commits, and no file yet. */
  const newCopy = (): Promise<Device> => bea.copy('twin', world.machineClock());
  const committedFiles = ({ replica }: Device): readonly string[] =>
    [...replica.view.walk()].flatMap(({ type, path }) => (type === 'folder' ? [] : path)).sort();

  it('shows no file before its one sync, and needn’t read any afterwards', async () => {
    const device = await newCopy();
    const [shownAtSync, read] = [[], []] as [object[], string[]];
    listen(device, (step) => {
      if (step === 'sync') shownAtSync.push(device.files.all());
      if (step === 'sync' || step === 'remove') device.clock.jump(3_000);
    });
    assert.equal((await device.work.updateFiles()).written, Object.keys(all).length + 2);
    assert.deepEqual([shownAtSync, device.files.all()], [[{}], all]);
    assert.deepEqual(device.replica.dirtyNodes(), []);
    listen(device, (step, path) => void (step === 'read' && path in all && read.push(path)));
    assert.deepEqual([(await device.work.status()).changes, read], [[], []]);
  });

  it('notices an edit within the tick of the clock in which the file was written', async () => {
    const device = await newCopy();
    await device.work.updateFiles();
    const { mtimeMs } = device.files.find('many/1.txt')!;
    device.files.overwrite('many/1.txt', 'FILE 1\n');
    device.files.touch('many/1.txt', mtimeMs);
    assert.equal((await device.work.status()).changes.length, 1);
  });

  it('leaves alone what the user saves meanwhile', async () => {
    const device = await newCopy();
    const mine = { 'docs/note.md': 'Mine.', 'top.txt': 'Mine, too.' };
    listen(device, (step) => {
      if (step === 'sync') for (const each of Object.entries(mine)) device.files.save(...each);
    });
    const { waiting } = await device.work.updateFiles();
    assert.deepEqual([...waiting].sort(), Object.keys(mine));
    assert.deepEqual(device.files.all(), { ...all, ...mine });
    assert.equal(device.replica.dirtyNodes().length, 2);
  });

  it('writes file by file if the sync fails', async () => {
    const device = await newCopy();
    listen(device, (step) => {
      if (step === 'sync') throw new WnError('failed', 'the sync failed');
    });
    await device.work.updateFiles();
    device.cutPower();
    assert.deepEqual([device.files.all(), device.files.staging], [all, null]);
  });

  for (const crash of ['kill', 'power cut']) {
    it(`commits just what the user did after a ${crash} at any step`, async () => {
      const counted = await newCopy();
      let [steps, syncStep] = [0, 0];
      const burn = counted.fuse.burn.bind(counted.fuse);
      counted.fuse.burn = () => ((steps += 1), burn());
      listen(counted, (step) => void (step === 'sync' && (syncStep = steps + 1)));
      await counted.work.updateFiles();
      const seen = new Set<string>();
      for (let step = 1; step <= steps; step++) {
        if (!ALL_ROUNDS && step < syncStep && step !== FILES_PER_BATCH) continue;
        const device = await newCopy();
        assert.ok(await killedAt(device, step, () => device.work.updateFiles()));
        if (crash === 'power cut') {
          device.cutPower();
          device.restart();
        }
        const left = device.files.all();
        for (const [path, text] of Object.entries(left)) assert.equal(text, all[path]);
        seen.add(`${'docs/note.md' in left} ${'top.txt' in left}`);

        // The edit looks like a torn write, and the new file like one that has moved.
        device.clock.jump(3_000);
        const edits = {
          ...MINE,
          ...('docs/note.md' in left && { 'docs/note.md': NOTE.slice(0, 14) }),
        };
        for (const each of Object.entries(edits)) device.files.overwrite(...each);
        await device.open();
        await device.work.commit({ message: null });
        const expected = { ...all, ...edits };
        assert.deepEqual(device.files.all(), expected, `step ${step}`);
        assert.deepEqual(committedFiles(device), Object.keys(expected).sort(), `step ${step}`);
        const { view } = device.replica;
        assert.equal(
          view.text(view.entry('docs/note.md')!.node),
          device.files.text('docs/note.md'),
        );
        assert.equal(device.files.staging, null);
      }
      assert.equal(seen.size, 3, 'crashes before, while and after the files are moved');
    });
  }
});
