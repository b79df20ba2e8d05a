/** Disks that lack a call, fail, or share their files with other programs. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';
import { SYSTEM } from '../../src/node/system/current.js';
import { workspaceOfOne, workspaceOfTwo } from './machine.js';
import { skip } from '../support/skip.js';

const NOTE = '---\nk: 0\n---\nBody.\n';
const systemError = (code: string): Error => Object.assign(new Error(code), { code });

/** Calls `before` ahead of each call of a function of `fs`. */
function intercept(name: 'openSync' | 'renameSync', before: (...args: unknown[]) => void): void {
  const real = fs[name];
  mock.method(fs, name, (...args: unknown[]): unknown => {
    before(...args);
    return Reflect.apply(real, fs, args);
  });
  syncBuiltinESMExports();
}

function failFolderSyncs(code: string, below: string): void {
  intercept('openSync', (path, flags) => {
    const isFolder = (Number(flags) & fs.constants.O_DIRECTORY) !== 0;
    if (isFolder && String(path).includes(below)) throw systemError(code);
  });
}

const { swapsFiles } = SYSTEM.files;

/** A disk on which programs hold files, as on Windows, can't swap two files either. */
function interceptRenames(before: (...args: unknown[]) => void): void {
  Object.assign(SYSTEM.files, { swapsFiles: false });
  intercept('renameSync', before);
}

function restore(): void {
  Object.assign(SYSTEM.files, { swapsFiles });
  mock.restoreAll();
  syncBuiltinESMExports();
}

describe('a disk', () => {
  afterEach(restore);

  it('that can’t sync folders holds a workspace and a storage', async () => {
    const { desk } = await workspaceOfOne({ 'a.md': NOTE });
    await desk.ok('remote', 'add', 'box', `file:${desk.root}/box`);
    failFolderSyncs('EINVAL', '');
    await desk.ok('set', 'a.md', 'k=5');
    await desk.ok('sync');
    assert.match(desk.read('a.md'), /k: 5/);
  });

  for (const below of ['', '/wn/notes'])
    it(`that had a storage at usb${below} and is unmounted leaves a folder that no sync fills`, async () => {
      const { desk } = await workspaceOfOne({ 'a.md': NOTE });
      const disk = `${fs.realpathSync(desk.root)}/usb`;
      const usb = disk + below;
      fs.mkdirSync(usb, { recursive: true });
      await desk.ok('remote', 'add', 'usb', `file:${usb}`);
      const { statSync } = fs;
      mock.method(fs, 'statSync', (path: string, options?: object) =>
        `${path}/`.startsWith(`${disk}/`) && `${usb}/`.startsWith(`${path}/`)
          ? Object.assign(statSync(path), { dev: -1 })
          : statSync(path, options),
      );
      syncBuiltinESMExports();
      await desk.ok('sync');
      restore();
      fs.renameSync(disk, `${disk}.away`);
      fs.mkdirSync(usb, { recursive: true });
      fs.writeFileSync(`${usb}/NOT_MOUNTED`, '');
      await desk.ok('set', 'a.md', 'k=5');
      const { exit, failure } = await desk.run('sync');
      assert.match(failure?.message ?? '', new RegExp(`usb${below} isn’t mounted`));
      assert.deepEqual([exit, fs.readdirSync(usb)], [15, ['NOT_MOUNTED']]);
      await desk.ok('remote', 'remove', 'usb');
      await desk.ok('remote', 'add', 'usb', `file:${usb}`);
      await desk.ok('sync');
      assert.ok(fs.readdirSync(usb).length > 1);
    });

  it('that fails to sync a folder is named, and leaves no damage', async function () {
    if (!SYSTEM.files.syncsFolders) skip(this, 'this system doesn’t sync folders');
    const { desk } = await workspaceOfOne({ 'a.md': NOTE });
    failFolderSyncs('EIO', '.wn');
    assert.match((await desk.run('set', 'a.md', 'k=5')).failure?.message ?? '', /the disk failed/);
    restore();
    await desk.ok('fsck');
    await desk.ok('fsck', '--full');
    await desk.ok('set', 'a.md', 'k=6');
    await desk.ok('fsck', '--full');
    assert.match(desk.read('a.md'), /k: 6/);
    await desk.ok('remote', 'add', 'box', `file:${desk.root}/box`);
    failFolderSyncs('EIO', '/box');
    assert.match((await desk.run('sync')).failure?.message ?? '', /the disk failed/);
  });

  it('whose files a virus scanner holds for a moment takes every write', async () => {
    const { desk } = await workspaceOfOne({ 'a.md': NOTE });
    let renames = 0;
    interceptRenames(() => {
      if (++renames % 3 !== 0) throw systemError('EPERM');
    });
    await desk.ok('set', 'a.md', 'k=5');
    assert.match(desk.read('a.md'), /k: 5/);
    assert(renames >= 3);
  });

  it('keeps what the program that held a file has saved', async () => {
    const { desk } = await workspaceOfOne({ 'a.md': NOTE });
    interceptRenames((_from, to) => {
      if (!String(to).endsWith('/a.md')) return;
      restore();
      fs.appendFileSync(String(to), 'Saved.\n');
      throw systemError('EBUSY');
    });
    await desk.run('set', 'a.md', 'k=5');
    assert.match(desk.read('a.md'), /Saved/);
  });
});

describe('a disk that refuses the merged file after a rename to another ending', function () {
  afterEach(restore);
  const BEFORE = '---\nk: 0\n---\nOne.\n\nTwo.\n\nThree.\n\nFour.\n';
  const theirs = (text: string) => text.replace('k: 0', 'k: 1').replace('One.', 'One, by desk.');

  for (const [from, to] of [
    ['n.md', 'n.txt'],
    ['n.txt', 'n.md'],
  ] as const)
    for (const added of ['', 'Added with the rename.\n'])
      for (const then of ['edit', 'rename back', 'rename', 'nothing'] as const)
        it(`loses nothing: to ${to}${added && ' with an edit'}, then ${then}`, async () => {
          const { desk, lap, dispose } = await workspaceOfTwo({ [from]: BEFORE });
          try {
            desk.write(from, theirs(BEFORE));
            await desk.ok('commit');
            let mine = BEFORE + added;
            lap.rename(from, to);
            lap.write(to, mine);
            await lap.partly('sync');
            interceptRenames((_source, target) => {
              if (String(target).endsWith(`/${to}`)) throw systemError('ENOSPC');
            });
            await lap.run('commit');
            restore();
            assert.equal(lap.read(to), mine);
            const path = { edit: to, nothing: to, 'rename back': from, rename: `other-${to}` }[
              then
            ];
            if (path !== to) lap.rename(to, path);
            if (then === 'edit') lap.write(to, (mine = mine.replace('Three.', 'Three, later.')));
            await lap.ok('sync', '--commit');
            await desk.ok('sync');
            for (const machine of [desk, lap]) assert.equal(machine.read(path), theirs(mine));
            assert.equal((await lap.ok('conflicts')).items.length, 0);
          } finally {
            dispose();
          }
        });
});
