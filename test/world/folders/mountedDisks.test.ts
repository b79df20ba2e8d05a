/** Another disk is mounted inside the workspace, and goes away. A mount here renames real folders. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { copyFolder } from '../../conform/tempdir.js';

const AT = 'media/scans';

/** Puts the disk in the place of the folder at `path`. Returns a function that takes it away again. */
function mount({ world, folder }: SimMachine, disk: string, path = AT): () => void {
  const [point, own] = [join(folder, path), join(world.root, disk)];
  const hidden = `${own}.hidden`;
  for (const each of [point, own]) fs.mkdirSync(each, { recursive: true });
  fs.renameSync(point, hidden);
  fs.renameSync(own, point);
  world.kernel.disks.mountPoints.add(point);
  return () => {
    world.kernel.disks.mountPoints.delete(point);
    fs.renameSync(point, own);
    fs.renameSync(hidden, point);
  };
}

async function start(world: SimWorld) {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  const unmount = mount(desk, 'disk');
  for (const path of ['note.md', ...['a', 'b', 'c', 'old/d'].map((name) => `${AT}/${name}.md`)])
    desk.write(path, `${path}\n`);
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'start');
  await desk.ok('clone', '.', lap.folder, '--as', 'lap', '--act', 'write,strong,purge');
  await desk.ok('remote', 'add', 'lap', lap.folder);
  return { desk, lap, unmount };
}

const contents = (machine: SimMachine) => machine.files().map((path) => [path, machine.read(path)]);

async function assertHeld(desk: SimMachine, cause: RegExp, path = AT): Promise<void> {
  const { changes, refused } = (await desk.run('status')).result;
  assert.deepEqual([changes, refused.map((each: { path: string }) => each.path)], [[], [path]]);
  assert.match(refused[0].why, cause);
  assert.equal((await desk.partly('commit', '--force')).commit, null);
}

describe('a disk that is away', () => {
  for (const removed of [null, AT, 'media']) {
    it(`is held in both directions${removed ? `, also if ${removed} went with it` : ''}`, () =>
      inWorld(async (world) => {
        const { desk, lap, unmount } = await start(world);
        unmount();
        if (removed !== null) fs.rmSync(join(desk.folder, removed), { recursive: true });
        await assertHeld(desk, /its disk is away/);

        lap.write(`${AT}/a.md`, 'edited\n');
        lap.write(`${AT}/new/e.md`, 'new\n');
        lap.remove(`${AT}/b.md`);
        lap.rename(`${AT}/c.md`, 'c.md');
        lap.rename('note.md', `${AT}/note.md`);
        lap.write('outside.md', 'outside\n');
        await lap.ok('commit');
        const expected = contents(lap);
        const { unwritten } = await desk.partly('sync', '--commit');
        assert.deepEqual(
          unwritten.map(({ path }: { path: string }) => path),
          [AT],
        );
        assert.deepEqual(desk.files(), ['note.md', 'outside.md']);
        await assertHeld(desk, /its disk is away/);
        const { text } = await desk.run('sync', '-q', '--commit');
        assert.equal(text.match(/--disk-gone/g)?.length, 1, text);
        assert.equal((await desk.run('restore', AT)).exit === 0, false);
        assert.deepEqual(desk.files(), ['note.md', 'outside.md']);

        mount(desk, 'disk');
        assert.equal((await desk.ok('commit')).commit, null);
        await desk.ok('sync');
        assert.deepEqual([contents(desk), contents(lap)], [expected, expected]);
      }));
  }

  it('makes a scheduled run mail once, which still syncs the rest', () =>
    inWorld(async (world) => {
      const { desk, lap, unmount } = await start(world);
      const mail = async (): Promise<string> => {
        const run = await desk.run('schedule', 'run', '--quiet', '--commit', '--tolerate', '1d');
        return run.text + run.notices;
      };
      assert.equal(await mail(), '');
      unmount();
      desk.write('more.md', 'more\n');
      assert.match(await mail(), /media\/scans: its disk is away.*--disk-gone/s);
      assert.equal(await mail(), '');
      assert.equal(lap.files().length, 6);
    }));

  it('is awaited by wn up, which goes on by itself', () =>
    inWorld(async (world) => {
      const { desk, lap, unmount } = await start(world);
      const up = await desk.serve('up', '--foreground');
      await world.advance(2_000);
      unmount();
      await world.advance(3_000);
      lap.write(`${AT}/a.md`, 'edited\n');
      await lap.run('sync', '--commit');
      await world.advance(3_000);
      assert.deepEqual([desk.files(), lap.files().length], [['WN-CONFLICTS.md', 'note.md'], 5]);
      mount(desk, 'disk');
      await world.advance(3_000);
      assert.equal(desk.read(`${AT}/a.md`), 'edited\n');
      const { text, notices } = await up.stop();
      assert.match(text + notices, /its disk is away/);
    }));

  it('is given up by the command in the hint, and wn undo brings its files back', () =>
    inWorld(async (world) => {
      const { desk, lap, unmount } = await start(world);
      assert.equal((await desk.run('commit', AT, '--disk-gone')).failure?.code, 'not_found');
      unmount();
      const { refused } = await desk.partly('commit');
      await desk.ok(...refused[0].why.split(': wn ')[1].split(' '));
      await desk.ok('sync');
      assert.deepEqual(lap.files(), ['note.md']);
      await desk.ok('undo');
      assert.equal(desk.files().length, 5);
      assert.equal((await desk.ok('status')).clean, true);
    }));

  it('isn’t replaced by another disk, unless that has the same files or the user says so', () =>
    inWorld(async (world) => {
      const { desk, unmount } = await start(world);
      unmount();
      copyFolder(join(world.root, 'disk'), join(world.root, 'copy'));
      const unmountCopy = mount(desk, 'copy');
      assert.equal((await desk.ok('commit')).commit, null);
      unmountCopy();
      mount(desk, 'other');
      desk.write(`${AT}/foreign.md`, 'foreign\n');
      await assertHeld(desk, /another disk/);
      await desk.ok('commit', AT, '--disk-gone');
      assert.equal((await desk.ok('status')).refused.length, 0);
      assert.equal((await desk.ok('list', AT)).items.length, 1);
    }));

  it('is told from a new disk that hides a plain folder, and from a disk inside it', () =>
    inWorld(async (world) => {
      const { desk, lap } = await start(world);
      const uncover = mount(lap, 'cover');
      await assertHeld(lap, /another disk/);
      uncover();
      assert.equal((await lap.ok('commit')).commit, null);

      const unmountInner = mount(desk, 'inner', `${AT}/inner`);
      desk.write(`${AT}/inner/x.md`, 'x\n');
      await desk.ok('commit');
      unmountInner();
      await assertHeld(desk, /away/, `${AT}/inner`);
    }));

  it('stays held after the tree state is rebuilt', () =>
    inWorld(async (world) => {
      const { desk } = await start(world);
      const unmount = mount(desk, 'top', 'top');
      desk.write('top/t.md', 't\n');
      await desk.ok('commit');
      unmount();
      desk.write('.wn/tree/state', 'damaged');
      desk.remove('.wn/tree/journal');
      await desk.partly('sync', '--commit');
      assert.equal(desk.has('top/t.md'), false);
      mount(desk, 'top', 'top');
      assert.equal((await desk.ok('commit')).commit, null);
    }));

  it('keeps a purge open until it is back', () =>
    inWorld(async (world) => {
      const { desk, unmount } = await start(world);
      unmount();
      await desk.partly('set', `${AT}/b.md`, 'status=done');
      await desk.run('purge', `${AT}/a.md`, '--yes');
      assert.notDeepEqual((await desk.run('purge', '--status')).result.left, []);
      desk.write('more.md', 'more\n');
      assert.notEqual((await desk.partly('commit')).commit, null);
      mount(desk, 'disk');
      assert.equal((await desk.ok('commit')).commit, null);
      await desk.ok('sync');
      assert.equal(desk.has(`${AT}/a.md`), false);
      assert.deepEqual((await desk.ok('purge', '--status')).left, []);
    }));
});

describe('a disk that is there', () => {
  it('takes deletes, follows a renamed folder, and is a plain folder in a copy', () =>
    inWorld(async (world) => {
      const { desk, lap } = await start(world);
      const { mountPoints } = world.kernel.disks;
      desk.remove(`${AT}/a.md`);
      desk.rename('media', 'pictures');
      mountPoints.clear();
      mountPoints.add(join(desk.folder, 'pictures/scans'));
      await desk.ok('sync', '--commit');
      assert.deepEqual(lap.files(), desk.files());

      const copy = world.machine('copy');
      copyFolder(desk.folder, copy.folder);
      copyFolder(desk.home, copy.home);
      if (fs.statSync(copy.folder).birthtimeMs > 0)
        assert.deepEqual((await copy.ok('status')).refused, []);
    }));
});
