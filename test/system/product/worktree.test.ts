/** A workspace in a linked Git worktree, which Git removes with all that it keeps about it. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { skip } from '../../support/skip.js';
import { Machine } from '../../commands/machine.js';

describe('in a linked Git worktree', function () {
  let root: string;
  let desk: Machine;
  let shared: string;

  const git = (...args: readonly string[]): void => {
    const who = ['-c', 'user.name=ann', '-c', 'user.email=ann@example.com'];
    execFileSync('git', ['-C', join(root, 'repo'), ...who, ...args], { stdio: 'pipe' });
  };
  const kept = (): readonly string[] => readdirSync(join(shared, 'wn-worktrees'));

  before(function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'needs git');
  });
  beforeEach(async () => {
    root = tempFolder();
    mkdirSync(join(root, 'repo'));
    shared = join(root, 'repo/.git');
    desk = new Machine(root, 'desk');
    git('init', '-q');
    git('commit', '-qm', 'first', '--allow-empty');
    git('worktree', 'add', '-q', desk.folder);
    await desk.ok('init', 'notes');
    desk.write('notes/a.md', 'a\n');
    await desk.ok('-C', 'notes', 'commit');
  });
  afterEach(() => {
    removeFolder(root);
  });

  it('what was committed outlives the worktree, and a clone has it back', async () => {
    git('worktree', 'remove', '--force', desk.folder);
    assert.deepEqual(kept(), ['desk']);
    git('worktree', 'add', '-q', '--detach', desk.folder);
    const { failure } = await desk.run('status');
    const line = /wn clone (\S+) FOLDER/.exec(failure?.hint ?? '');
    assert.equal(failure?.code, 'no_repository');
    await desk.ok('clone', line?.[1] ?? '', 'again');
    assert.equal(desk.read('again/a.md'), 'a\n');
    assert.deepEqual(kept(), ['desk', 'desk-2']);
    desk.write('again/a.md', 'b\n');
    await desk.ok('-C', 'again', 'sync', '--commit');
    assert.equal(existsSync(join(desk.folder, 'notes')), false, 'nothing is written there again');
    assert.equal((await desk.ok('-C', 'again', 'status')).clean, true);
    assert.equal(desk.read('again/a.md'), 'b\n');
  });

  it('takes new files from its clone, and writes none where the worktree was', async () => {
    git('worktree', 'remove', '--force', desk.folder);
    await desk.ok('clone', join(shared, 'wn-worktrees/desk'), 'back');
    writeFileSync(join(root, 'back/b.md'), 'b\n');
    await desk.ok('-C', 'back', 'sync', '--commit');
    assert.equal(existsSync(desk.folder), false);
    git('worktree', 'add', '-q', '--detach', desk.folder);
    desk.write('notes/other.md', 'other\n');
    await desk.ok('-C', '../back', 'new', 'c.md');
    await desk.ok('-C', '../back', 'sync');
    assert.deepEqual(readdirSync(join(desk.folder, 'notes')), ['other.md']);
  });

  it('is found when Git has moved the worktree', async () => {
    git('worktree', 'move', desk.folder, join(root, 'moved'));
    const moved = new Machine(root, 'moved');
    assert.equal((await moved.ok('-C', 'notes', 'status')).clean, true);
  });

  it('data of an earlier version is found in its old place, and moved', async () => {
    const own = join(shared, 'worktrees/desk');
    const before = (): void => {
      renameSync(join(shared, 'wn-worktrees/desk'), join(own, 'wn'));
      writeFileSync(join(own, 'wn/root'), '../../../../../desk/notes\n');
    };
    before();
    rmSync(join(own, 'wn-data'));
    desk.write('notes/b.md', 'b\n');
    await desk.ok('-C', 'notes', 'commit');
    assert.deepEqual([existsSync(join(own, 'wn')), kept()], [false, ['desk']]);
    assert.equal((await desk.ok('-C', 'notes', 'status')).clean, true);
    before(); // killed after its new place was named, and before it was there
    assert.equal((await desk.ok('-C', 'notes', 'status')).clean, true);
    assert.deepEqual([existsSync(join(own, 'wn')), kept()], [false, ['desk']]);
  });
});
