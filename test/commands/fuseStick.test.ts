/** A copy on an exFAT stick that a FUSE driver serves. The system's calls answer as they do there. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { workspaceOfOne, type Machine } from './machine.js';
import { needs } from '../support/needs.js';

type Call = (...given: readonly unknown[]) => unknown;

const system = fs as unknown as Record<string, Call>;
const real = Object.fromEntries(Object.entries(system).filter(([name]) => name.endsWith('Sync')));

/** Replaces a function of `node:fs`, for the program, too. */
function replace(name: string, by: (call: Call, ...given: readonly unknown[]) => unknown): void {
  const call = system[name]!;
  system[name] = Object.assign((...given: readonly unknown[]) => by(call, ...given), call);
  syncBuiltinESMExports();
}

const isOnStick = (path: unknown): path is string =>
  typeof path === 'string' && path.includes('/stick/');

/** A call fails with `code` if its argument number `at` is a path on the stick that matches. */
function refuse(name: string, at: number, pattern: RegExp, code: string): void {
  replace(name, (call, ...given) => {
    const path = given[at];
    if (isOnStick(path) && pattern.test(path)) throw Object.assign(new Error(code), { code });
    return call(...given);
  });
}

/** The path as the stick spells it, as far as it exists. */
function spelled(path: string): string {
  if (!isOnStick(path)) return path;
  const [folder, name] = [spelled(dirname(path)), basename(path)];
  const isFolder = real['existsSync']!(`${folder}/.`) as boolean;
  const names = isFolder ? (real['readdirSync']!(folder) as string[]) : [];
  return join(folder, names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? name);
}

/** The stick ignores letter case, and each spelling of a name has an inode of its own. */
function ignoreCase(): void {
  for (const name of Object.keys(real)) {
    replace(name, (call, ...given) => {
      const result = call(...given.map((each) => (isOnStick(each) ? spelled(each) : each)));
      const [path] = given;
      const isOther = isOnStick(path) && basename(spelled(path)) !== basename(path);
      if (isOther && result instanceof fs.Stats) result.ino += 1_000_000;
      return result;
    });
  }
}

describe('a copy on a stick with a FUSE driver', function () {
  before(function () {
    needs(this, 'POSIX paths');
  });

  let desk: Machine;
  let dispose: () => void;
  let stick: string;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'todo.md': 'a\n', 'work/z.md': 'z\n' }));
    stick = join(desk.root, 'stick/notes');
  });
  afterEach(() => {
    Object.assign(system, real);
    syncBuiltinESMExports();
    dispose();
  });

  const names = (folder: string): readonly string[] =>
    fs
      .readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((name) => !name.startsWith('.wn'))
      .sort();

  it('lists the names and links that the driver refuses, and has all else', async () => {
    refuse('renameSync', 1, /\?/, 'ENOENT');
    refuse('mkdirSync', 0, /\?/, 'ENOENT');
    refuse('symlinkSync', 1, /./, 'ENOSYS');
    desk.write('why?.md', 'why\n');
    desk.write('how?/so.md', 'so\n');
    fs.symlinkSync('todo.md', join(desk.folder, 'link'));
    await desk.ok('commit');
    const { exit, result } = await desk.run('clone', '.', stick);
    const [why, reason] = ['the file system takes no such name', 'disk_error'];
    assert.equal(exit, 3);
    assert.deepEqual(result.unwritten, [
      { path: 'how?', why, reason },
      { path: 'how?/so.md', why, reason },
      { path: 'link', why: 'the disk keeps no links', reason },
      { path: 'why?.md', why, reason },
    ]);
    desk.write('z.md', 'later\n');
    await desk.ok('commit');
    assert.equal((await desk.run('-C', stick, 'sync', '--commit')).exit, 3);
    assert.deepEqual(names(stick), ['todo.md', 'work', 'work/z.md', 'z.md']);
    assert.equal(desk.read('why?.md'), 'why\n');
  });

  it('takes a new name that differs only in letter case', async () => {
    ignoreCase();
    await desk.ok('clone', '.', stick);
    await desk.ok('mv', 'todo.md', 'Todo.md');
    await desk.ok('-C', stick, 'sync');
    assert.equal((await desk.ok('-C', stick, 'status')).clean, true);
    await desk.ok('-C', stick, 'sync', '--commit');
    const expected = ['Todo.md', 'work', 'work/z.md'];
    assert.deepEqual([names(stick), names(desk.folder)], [expected, expected]);
  });

  it('takes such a name for a folder, too', async () => {
    ignoreCase();
    await desk.ok('clone', '.', stick);
    await desk.ok('mv', 'work', 'Work');
    await desk.ok('-C', stick, 'sync');
    await desk.ok('-C', stick, 'sync', '--commit');
    const expected = ['Work', 'Work/z.md', 'todo.md'];
    assert.deepEqual([names(stick), names(desk.folder)], [expected, expected]);
  });

  it('takes such a name after a sync that failed', async () => {
    ignoreCase();
    await desk.ok('clone', '.', stick);
    await desk.ok('mv', 'todo.md', 'Todo.md');
    const renameSync = system['renameSync']!;
    refuse('renameSync', 1, /Todo/, 'EIO');
    assert.equal((await desk.run('-C', stick, 'sync')).exit, 1);
    replace('renameSync', (_, ...given) => renameSync(...given));
    await desk.ok('-C', stick, 'sync', '--commit');
    const expected = ['Todo.md', 'work', 'work/z.md'];
    assert.deepEqual([names(stick), names(desk.folder)], [expected, expected]);
  });

  it('is removed after a failed clone, though the driver keeps open files', async () => {
    const open = new Set<unknown>();
    replace('openSync', (call, ...given) => {
      const fd = call(...given);
      if (isOnStick(given[0])) open.add(fd);
      return fd;
    });
    replace('closeSync', (call, fd) => (open.delete(fd), call(fd)));
    replace('rmSync', (call, ...given) => {
      if (open.size === 0 || given[0] !== join(stick, '.wn')) return call(...given);
      throw Object.assign(new Error('ENOTEMPTY'), { code: 'ENOTEMPTY' });
    });
    refuse('renameSync', 1, /todo/, 'ENOSPC');
    // The folder exists, so that only the data is removed.
    fs.mkdirSync(stick, { recursive: true });
    assert.equal((await desk.run('clone', '.', stick)).failure?.code, 'disk_full');
    assert.equal(fs.existsSync(join(stick, '.wn')), false);
  });

  it('tells why a clone failed, though the cleanup fails, too', async () => {
    refuse('renameSync', 1, /todo/, 'ENOSPC');
    refuse('rmSync', 0, /(notes|\.wn)$/, 'ENOTEMPTY');
    assert.equal((await desk.run('clone', '.', stick)).failure?.code, 'disk_full');
  });
});
