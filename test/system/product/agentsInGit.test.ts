/** Coding agents work on the task list of a Git checkout, from its top and from its worktrees. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Machine, type Answer } from '../../commands/machine.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { skip } from '../../support/skip.js';

const WN = join(import.meta.dirname, '../../../bin/wn.js');

describe('the task list of a Git checkout', function () {
  let root: string;
  let app: Machine;

  const git = (...args: readonly string[]): string => {
    const who = ['-c', 'user.name=ann', '-c', 'user.email=ann@example.com'];
    const options = { stdio: 'pipe', encoding: 'utf8' } as const;
    return execFileSync('git', ['-C', app.folder, ...who, ...args], options);
  };
  const commitInGit = (): string => git('add', '.') + git('commit', '-qm', 'tasks');
  const statusOf = async (path: string): Promise<string> =>
    (await app.ok('show', path)).fields.status;
  const leftOut = ({ result }: Answer): string[] =>
    result.refused.map(({ path }: { path: string }) => path);

  before(function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'needs git');
  });
  beforeEach(async () => {
    root = tempFolder();
    app = new Machine(root, 'app');
    app.write('src/main.c', '\n');
    git('init', '-q');
    await app.ok('init', '--tasks');
    await app.ok('new', 'tasks/a.md', '--body', 'First.');
    await app.ok('new', 'tasks/b.md', '--body', 'Second.');
    commitInGit();
    for (const name of ['one', 'two']) git('worktree', 'add', '-q', `../${name}`);
  });
  afterEach(() => {
    removeFolder(root);
  });

  for (const place of ['.', '../one/src', '../one/tasks']) {
    it(`the commands in AGENTS.md work word for word in ${place}`, async () => {
      const commands = [...app.read('AGENTS.md').matchAll(/`(?:wn )?((?:--set|\w+) ?[^`]*)`/g)];
      const typed = (start: string, path: string, name = ''): string[] =>
        commands
          .map(([, line]) => line!)
          .find((line) => line.startsWith(start))!
          .match(/"[^"]*"|\S+/g)!
          .map((word) => word.replace('PATH', path).replace('NAME', name).replaceAll('"', ''));
      const adding = place.endsWith('tasks') ? '../one' : place;
      await app.ok('-C', adding, ...typed('new', '', 'c'), ...typed('--set', 'tasks/b.md'));
      await app.ok('-C', place, 'set', 'b.md', 'blocked_by+=a.md');
      for (const path of ['a.md', 'b.md', 'c.md']) {
        assert.equal((await app.ok('-C', place, ...typed('ready', ''))).total, 1);
        assert.equal((await app.ok('-C', place, ...typed('claim', ''))).path, path);
        await app.ok('-C', place, 'renew', path);
        await app.ok('-C', place, ...typed('release', path));
        await app.ok('-C', place, ...typed('claim', ''));
        await app.ok('-C', place, ...typed('note', path));
        await app.ok('-C', place, ...typed('close', path));
        assert.equal((await app.ok('-C', place, 'list', path)).items[0].fields.status, 'done');
      }
      assert.equal((await app.run('-C', place, ...typed('claim', ''))).exit, 4);
    });
  }

  it('a path of the project isn’t taken for a file of the workspace', async () => {
    app.write('a.md', 'No task.\n');
    mkdirSync(join(app.folder, 'ready'));
    assert.equal((await app.run('rm', 'a.md')).failure?.code, 'usage');
    assert.equal((await app.run('new', '../x.md')).failure?.code, 'usage');
    assert.equal(await statusOf('a.md'), 'todo');
    assert.equal((await app.ok('list', 'ready')).total, 2);
  });

  it('keeps the claims of worktrees apart, also after a lease ran out', async () => {
    await app.ok('-C', '../one', 'claim', 'a.md', '--for', '1s');
    await app.ok('claim', 'b.md');
    await sleep(1_100);
    await app.ok('-C', '../two', 'claim', '--next', 'ready', '--wait', '20s');
    for (const place of ['.', '../one']) {
      for (const command of ['close', 'release', 'renew']) {
        const { exit, failure } = await app.run('-C', place, command, 'a.md');
        assert.deepEqual([exit, failure?.message], [14, 'app (worktree two) has claimed a.md']);
      }
    }
    assert.equal((await app.run('-C', '../one', 'close')).exit, 2);
    assert.equal((await app.ok('-C', '../two/src', 'close')).path, 'a.md');
    assert.equal((await app.ok('-C', 'tasks', 'close')).path, 'b.md');
  });

  it('names an edit in a worktree’s own copy', async () => {
    app.write('../one/tasks/a.md', 'Edited.\n');
    app.write('../one/tasks/new.md', 'New.\n');
    const closed = await app.run('-C', '../one', 'close', 'b.md');
    assert.deepEqual([closed.exit, leftOut(closed)], [3, ['a.md', 'new.md']]);
    assert.deepEqual(leftOut(await app.run('-C', '../one', 'status')), ['a.md', 'new.md']);
    await app.ok('-C', '../two', 'close', 'a.md');
  });

  it('wn init --tasks in a worktree makes no second list, and commits no edits', async () => {
    const before = app.read('AGENTS.md');
    app.write('tasks/draft.md', 'Not yet.\n');
    assert.equal((await app.ok('-C', '../one', 'init', '--tasks')).existed, true);
    await app.ok('init', '--tasks');
    assert.equal(app.read('AGENTS.md'), before);
    assert.equal((await app.ok('status')).changes.length, 1);
  });

  it('a clone of the checkout is led to the list, and takes Git’s old versions as old', async () => {
    await app.ok('close', 'a.md', '-m', 'Done.');
    git('clone', '-q', '.', '../fresh');
    const other = new Machine(root, 'fresh');
    assert.match((await other.run('ready')).failure?.hint ?? '', /wn join TICKET tasks;/);
    await app.ok('invite', '--act', 'write,strong', '--via', 'tasks', '--out', '../ticket');
    await other.ok('join', '../ticket', 'tasks');
    await app.ok('clone', 'tasks', '../one/tasks', '--as', 'one', '--act', 'write,strong');
    for (const folder of ['fresh', 'one']) {
      assert.deepEqual(readdirSync(join(root, folder, 'tasks')), ['a.md', 'b.md', 'wn.yaml']);
      assert.equal(app.read(`../${folder}/tasks/a.md`), app.read('tasks/a.md'));
    }
    assert.equal((await app.ok('-C', '../one', 'claim', '--next', 'ready')).ownerName, 'one');
  });

  for (const line of ['stash', 'checkout tasks']) {
    it(`git ${line} reopens no task and deletes no note`, async () => {
      await app.ok('close', 'a.md');
      await app.ok('note', 'b.md', 'Found the cause.');
      await sleep(20);
      git(...line.split(' '));
      assert.deepEqual(leftOut(await app.run('commit')), ['a.md', 'b.md']);
      // A later change by wn must not hide where the old status came from.
      await app.run('note', 'a.md', 'More.');
      assert.ok(leftOut(await app.run('-C', '../one', 'close', 'b.md')).includes('a.md'));
      assert.equal(await statusOf('a.md'), 'done');
      await app.ok('restore', 'tasks', '--at', '@');
      assert.match(app.read('tasks/a.md'), /status: done/);
      assert.match(app.read('tasks/b.md'), /Found the cause/);
      assert.deepEqual(leftOut(await app.run('status')), []);
    });
  }

  it('git stash -u deletes no task, and --force commits what Git did', async () => {
    await app.ok('new', 'tasks/later/c.md');
    await app.ok('close', 'a.md');
    await sleep(20);
    git('stash', '-u');
    assert.deepEqual(leftOut(await app.run('commit')), ['a.md', 'later/c.md']);
    assert.equal(await statusOf('later/c.md'), 'todo');
    await app.ok('commit', '--force');
    assert.equal(await statusOf('a.md'), 'todo');
  });

  it('a user can still reopen and delete tasks in an editor', async () => {
    const open = app.read('tasks/a.md');
    for (const isInGit of [false, true]) {
      await app.ok('close', 'a.md');
      if (isInGit) commitInGit();
      app.write('tasks/a.md', open);
      await app.ok('commit');
      assert.equal(await statusOf('a.md'), 'todo');
    }
    app.remove('tasks/b.md');
    await app.ok('commit');
    assert.equal((await app.ok('ready')).total, 1);
  });

  it('in a sandbox with a read-only .git, the hints lead to a place that works', async function () {
    const sandboxed = (folder: string, writable: string[], ...argv: string[]) =>
      spawnSync(
        'bwrap',
        [
          ...['--ro-bind', '/', '/', '--dev', '/dev', '--proc', '/proc', '--unshare-net'],
          // The folder for temporary files may be /dev/shm, which the new /dev hides.
          ...['--ro-bind', root, root],
          ...[folder, scratch, ...writable].flatMap((each) => ['--bind', each, each]),
          ...['--ro-bind', join(folder, '.git'), join(folder, '.git'), '--chdir', folder],
          ...[process.execPath, WN, ...argv],
        ],
        {
          env: { PATH: process.env['PATH'], WN_HOME: app.home, TMPDIR: scratch },
          encoding: 'utf8',
        },
      );
    const [scratch, one] = [join(root, 'scratch'), join(root, 'one')];
    mkdirSync(scratch);
    if (sandboxed(app.folder, [], '--version').status !== 0) skip(this, 'needs bubblewrap');
    const refused = sandboxed(app.folder, [], 'claim', 'a.md').stderr;
    await app.ok(...(/wn (init \S+ --sandbox)/.exec(refused)?.[1] ?? refused).split(' '));
    assert.equal(sandboxed(app.folder, [], 'claim', 'a.md').status, 0);
    const folder = /--add-dir ([^\s;]+)/.exec(sandboxed(one, [], 'close', 'b.md').stderr)?.[1];
    assert.equal(sandboxed(one, [folder ?? ''], 'close', 'b.md').status, 0);
    assert.equal(git('status', '--porcelain'), ' M tasks/b.md\n');
    git('clone', '-q', '.', '../fresh');
    assert.equal(sandboxed(join(root, 'fresh'), [], 'init', '--tasks').status, 0);
    assert.equal((await app.ok('-C', '../fresh', 'claim', 'a.md')).path, 'a.md');
  });
});
