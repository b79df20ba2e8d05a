/** Changes that are too large to fold or write at once, and so go through in parts. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { WnError } from '../../src/core/errors.js';
import { FileSpool } from '../../src/node/disk/spool.js';
import { timeline } from '../../src/app/results/timeline.js';
import { commitsOfChange } from '../../src/repo/history/change.js';
import { unpackBase } from '../../src/tree/snapshot/entry.js';
import { FILES_PER_BATCH } from '../../src/tree/write/batches.js';
import type { Device } from '../simulation/device.js';
import { killedAt } from '../simulation/killedAt.js';
import { World } from '../simulation/world.js';

const MANY = 2 * FILES_PER_BATCH + 10;
const task = (number: number, lines: number): string =>
  `---\nstatus: todo\n---\n${`Step ${number} of the plan.\n`.repeat(lines)}`;

function saveTasks(world: World, { files }: Device, count: number, lines: number): void {
  for (let at = 0; at < count; at++) files.save(`tasks/${at}.md`, task(at, lines));
  world.passTime();
}

function shownFiles({ replica }: Device): number {
  return [...replica.view.walk()].filter(({ type }) => type === 'file').length;
}

describe('tree, with a change of many files', () => {
  it('has all of a killed commit or none, and makes one change of it', async () => {
    let kills = 0;
    for (let step = 1, isKilled = true; isKilled; step++) {
      const world = await World.begin(1, 1);
      const ann = world.device(0);
      saveTasks(world, ann, 24, 2_500);
      isKilled = await killedAt(ann, step, () => ann.work.commit({ message: 'import' }));
      if (isKilled) await ann.open();
      kills += Number(isKilled);
      await ann.work.commit({ message: 'import' });
      const { history, author } = ann.replica;
      const log = author.writingLog();
      const last = history.log(log)?.stored.seq ?? 0;
      const parts = commitsOfChange(history, { log, seq: last });
      assert.ok(parts.length > 2, 'the change has several parts');
      const first = parts[0]?.seq ?? 0;
      for (const { node } of ann.replica.view.walk()) {
        assert.ok((ann.replica.view.record(node).touches.get(log) ?? 0) >= first, `step ${step}`);
      }
      for (const path of [undefined, 'tasks/0.md']) {
        const { items } = timeline(ann.replica, { path, limit: 0, foldsRuns: true });
        const listed = items.filter((item) => 'seq' in item && item.seq >= first);
        assert.deepEqual(listed, [{ log, seq: last }], `step ${step}`);
      }
      assert.equal(shownFiles(ann), 24, `step ${step}`);
      assert.deepEqual((await ann.work.status()).changes, [], `step ${step}`);
    }
    assert.ok(kills > 1);
  });

  it('keeps a very large change in spools, and commits nothing if one is full', async () => {
    const world = await World.begin(1, 1);
    const ann = world.device(0);
    const texts = Array.from({ length: 400 }, (_, at) =>
      `Line ${at} of the notes.\n`.repeat(3_000),
    );
    for (const [at, text] of texts.entries()) ann.files.save(`${at}.txt`, text);
    world.passTime();
    const folder = mkdtempSync(join(tmpdir(), 'wn-test-'));
    const spools: FileSpool[] = [];
    const used = new Set<FileSpool>();
    let usedMax = 1;
    ann.replica.ports.storage.openSpool = () => {
      const spool = new FileSpool(folder);
      const add = spool.add.bind(spool);
      spool.add = (bytes) => {
        if (used.add(spool).size > usedMax) throw new WnError('disk_full', 'the disk is full');
        return add(bytes);
      };
      spools.push(spool);
      return spool;
    };
    await assert.rejects(ann.work.commit({ message: 'import' }), /the disk is full/);
    assert.equal(shownFiles(ann), 0);
    usedMax = Infinity;
    await ann.work.commit({ message: 'import' });
    for (const spool of spools) assert.throws(() => spool.read(0, 1), /only an open spool/);
    rmdirSync(folder);
    const { view } = ann.replica;
    assert.ok(texts.every((text, at) => view.text(view.entry(`${at}.txt`)!.node) === text));
    assert.deepEqual((await ann.work.status()).changes, []);
  });

  it('takes the next edit of a text as one of all that a large commit has added', async () => {
    const world = await World.begin(1, 1);
    const { files, work, replica } = world.device(0);
    const lines = Array.from({ length: 50_000 }, (_, at) => `line ${at} of the log of today\n`);
    for (const kept of [lines.slice(0, 1_000), lines, lines.slice(-100)]) {
      files.save('report.txt', kept.join(''));
      await work.commit({ message: null });
      const { node, base } = (await work.treeState()).entries.get('report.txt')!;
      assert.deepEqual(unpackBase(base!).heads, replica.view.record(node).document?.heads);
      assert.ok(replica.view.text(node) === kept.join(''), `${kept.length} lines`);
    }
  });

  it('records thousands of new files beside a move, an edit and a delete', async () => {
    const world = await World.begin(1, 1);
    const ann = world.device(0);
    saveTasks(world, ann, 3, 1);
    await ann.work.commit({ message: null });
    ann.files.move('tasks/0.md', 'moved.md');
    ann.files.overwrite('tasks/1.md', task(1, 2));
    ann.files.rm('tasks/2.md');
    for (let at = 0; at < 4_100; at++) ann.files.save(`tasks/${at % 9}/${at}.txt`, `${at}`);
    world.passTime();
    await ann.work.commit({ message: null });
    await ann.open();
    const { entries } = await ann.work.treeState();
    const shown = [...ann.replica.view.walk()];
    assert.equal(shownFiles(ann), 4_102);
    assert.equal(entries.size, shown.length);
    assert.ok(shown.every(({ path, node }) => entries.get(path)?.node === node));
    assert.deepEqual((await ann.work.status()).changes, []);
  });

  it('leaves a file alone that the user saves into a new folder between two batches', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    // An empty copy would get its files through a staging folder.
    ann.files.save('first.md', 'first\n');
    await ann.work.commit({ message: null });
    await world.sync(bea, ann);
    saveTasks(world, ann, FILES_PER_BATCH + 10, 1);
    await ann.work.commit({ message: null });
    const { dir } = bea.work;
    const writeAll = dir.writeAll.bind(dir);
    dir.writeAll = (files) => {
      if (files.some(({ path }) => path === 'tasks/0.md')) bea.files.save('tasks/99.md', 'Mine.');
      return writeAll(files);
    };
    await world.sync(bea, ann);
    assert.deepEqual(bea.files.all(), { ...ann.files.all(), 'tasks/99.md': 'Mine.' });
    assert.equal((await bea.work.treeState()).entries.has('tasks/99.md'), false);
  });

  it('bases later edits on the large commit, also on a device that has just joined', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    saveTasks(world, bea, 24, 2_500);
    await bea.work.commit({ message: null });
    await world.sync(ann, bea);
    for (const [device, text] of [
      [ann, task(23, 2_500).replace('todo', 'done')],
      [bea, `${task(23, 2_500)}More.\n`],
    ] as const) {
      device.files.overwrite('tasks/23.md', text);
      world.passTime();
      await device.work.commit({ message: null });
    }
    await world.sync(ann, bea);
    assert.equal(
      ann.files.all()['tasks/23.md'],
      `${task(23, 2_500)}More.\n`.replace('todo', 'done'),
    );
    assert.deepEqual(bea.files.all(), ann.files.all());
  });

  it('writes no batch into a folder that the user has moved, nor over the user’s file', async () => {
    const world = await World.begin(1, 2);
    const [ann, bea] = [world.device(0), world.device(1)];
    ann.files.save('tasks/first.md', 'first\n');
    await ann.work.commit({ message: null });
    await world.sync(bea, ann);
    saveTasks(world, ann, MANY, 1);
    ann.files.save('z.md', 'hers\n');
    await ann.work.commit({ message: null });
    assert.deepEqual(ann.replica.dirtyNodes(), []);
    bea.files.move('tasks', 'mine');
    bea.files.save('z.md', 'mine\n');
    await world.sync(bea, ann);
    assert.deepEqual(bea.files.all(), { 'mine/first.md': 'first\n', 'z.md': 'mine\n' });
    const { waiting, crossings } = await bea.work.updateFiles();
    assert.deepEqual([waiting.length, crossings.map(({ path }) => path)], [MANY + 1, ['tasks']]);
    world.passTime();
    await bea.work.commit({ message: null });
    const moved = Object.keys(bea.files.all()).filter((path) => path.startsWith('mine/'));
    assert.equal(moved.length, MANY + 1);
    assert.deepEqual(bea.replica.dirtyNodes(), []);
  });
});
