/** The disk of a `file:` storage leaves, or another takes its place. A mount here renames real folders. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join, relative } from 'node:path';
import { mock } from 'node:test';
import { SYSTEM } from '../../src/node/system/current.js';
import { lastingIdOf } from '../../src/node/workDir/mountPoints.js';
import { skip } from '../support/skip.js';
import { workspaceOfTwo, type Machine } from './machine.js';

describe('the disk of a storage', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose: () => void;
  let point: string;
  let mounted: string | null;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': '---\nk: 0\n---\n' }));
    [point, mounted] = [join(fs.realpathSync(desk.root), 'usb'), null];
    fs.mkdirSync(point);
  });

  afterEach(() => {
    mock.restoreAll();
    syncBuiltinESMExports();
    dispose();
  });

  function mount(disk: string | null): void {
    fs.renameSync(point, `${point}.${mounted}`);
    fs.mkdirSync(`${point}.${disk}`, { recursive: true });
    fs.renameSync(`${point}.${disk}`, point);
    mounted = disk;
  }

  /** Only the table of mounts shows these disks, as with a bind mount. */
  function withIds(test: Mocha.Context): void {
    if (lastingIdOf(point) === null) skip(test, 'folders have no lasting id here');
    mock.method(SYSTEM.files, 'mountPointsBelow', (folder: string) =>
      mounted !== null && point.startsWith(folder) ? [relative(folder, point)] : [],
    );
  }

  /** Only device numbers show these disks, and nothing tells one from another, as with FAT. */
  function withoutIds(): void {
    const { statSync } = fs;
    mock.method(SYSTEM.files, 'inventsInodes', (path: string) => path.startsWith(point));
    mock.method(fs, 'statSync', (path: string, options?: object) => {
      const stat = statSync(path, options);
      const isOnDisk = mounted !== null && String(path).startsWith(point);
      return stat && isOnDisk ? Object.assign(stat, { dev: -1 }) : stat;
    });
    syncBuiltinESMExports();
  }

  async function fill(folder = point): Promise<void> {
    mount('first');
    for (const each of [desk, lap]) await each.ok('remote', 'add', 'usb', `file:${folder}`);
    await desk.ok('sync');
  }

  /** Returns the command of the hint. */
  async function assertRefused(cause: RegExp, folder = point): Promise<string[]> {
    const { exit, failure } = await desk.run('sync');
    assert.deepEqual([exit, fs.readdirSync(folder)], [15, []]);
    assert.match(failure!.message, cause);
    const doctor = await desk.run('doctor');
    const found = doctor.result.findings.find(
      ({ check }: { check: string }) => check === 'remotes',
    );
    assert.match(found.message, cause);
    assert.match(found.repair, /mount the .*disk.*wn remote set-url usb/);
    return /: wn (.*)$/.exec(failure!.hint!)![1]!.replaceAll(/['"]/g, '').split(' ');
  }

  async function assertDelivers(value: number): Promise<void> {
    await desk.ok('set', 'a.md', `k=${value}`);
    await desk.ok('sync');
    await lap.ok('remote', 'set-url', 'usb', (await desk.ok('remote', 'list')).items[0].url);
    await lap.ok('pull', 'usb');
    assert.match(lap.read('a.md'), new RegExp(`k: ${value}`));
  }

  function empty(folder: string): void {
    for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name), { recursive: true });
  }

  for (const hasIds of [true, false])
    it(`is told from an empty one ${hasIds ? 'by its' : 'without an'} id, and both can rotate`, async function () {
      if (hasIds) withIds(this);
      else withoutIds();
      await fill();
      mount('second');
      await desk.ok(...(await assertRefused(/another disk/)));
      await desk.ok('pull');
      for (const [value, disk] of ['second', 'first', 'second', 'first'].entries()) {
        mount(disk);
        await assertDelivers(value + 1);
      }
      mount('third');
      await assertRefused(/another disk/);
    });

  it('is told from one that has an empty folder of the same name', async function () {
    withIds(this);
    const folder = join(point, 'backup');
    await fill(folder);
    mount('second');
    fs.mkdirSync(folder);
    await assertRefused(/another disk/, folder);
  });

  it('is missed also as a bind mount', async function () {
    withIds(this);
    await fill();
    mount(null);
    await desk.ok(...(await assertRefused(/isn’t mounted/)));
    await assertDelivers(1);
  });

  it('isn’t missed outside of a sandbox that binds the folder onto itself', async function () {
    withIds(this);
    await fill();
    mounted = null;
    await assertDelivers(1);
  });

  it('is missed by the note of version 0.7', async () => {
    await desk.ok('remote', 'add', 'usb', `file:${point}`);
    desk.write('.wn/remotes/usb.mounted', point);
    await desk.ok(...(await assertRefused(/isn’t mounted/)));
    await desk.ok('sync');
  });

  it('is filled again if it has only lost its files', async function () {
    withIds(this);
    await fill();
    empty(point);
    await assertDelivers(1);
  });

  it('without an id is filled again if the storage’s subfolder is left', async () => {
    withoutIds();
    await fill(join(point, 'notes'));
    empty(join(point, 'notes'));
    await assertDelivers(1);
  });
});
