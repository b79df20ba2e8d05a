/** A workspace's folder is removed or cleaned, while its data stays in Git's folder. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { FOLDER_MARKER } from '../../src/app/workspace/markedCopy.js';
import { needs } from '../support/needs.js';
import { skip, whyNo } from '../support/skip.js';
import { Machine, workspaceOfOne } from './machine.js';

const FILES = { 'builds/0.txt': 'first\n', 'plan.md': 'The plan.\n', 'site.conf': 'port 80\n' };
const NAMES = Object.keys(FILES);

describe('a workspace in a Git checkout', () => {
  let desk: Machine;
  /** Its folder is the checkout. */
  let ci: Machine;
  let ticket: string;
  let dispose = (): void => undefined;

  const git = (...args: string[]): string =>
    execFileSync('git', ['-c', 'user.name=Ci', '-c', 'user.email=ci@example.org', ...args], {
      cwd: ci.folder,
      env: { PATH: process.env['PATH'], HOME: ci.home, GIT_CONFIG_NOSYSTEM: '1' },
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const track = (...paths: string[]): void => {
    git('add', ...paths);
    git('commit', '-m', 'track');
  };
  const joinIn = (folder: string, ...flags: string[]) =>
    ci.ok('join', ticket, folder, '--as', 'ci', ...flags);
  const sync = (folder = 'state') => ci.ok('-C', folder, 'sync', '-m', 'job');
  const changes = async (folder = 'state'): Promise<string[]> =>
    (await ci.ok('-C', folder, 'status')).changes.map(({ change, path }) => `${change} ${path}`);

  before(function () {
    const why = whyNo('git', '--version', 'git');
    if (why !== null) skip(this, why);
  });
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne(FILES));
    ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    ci = new Machine(desk.root, 'ci');
    fs.mkdirSync(ci.folder);
    git('init', '-b', 'main');
    git('commit', '--allow-empty', '-m', 'start');
  });
  afterEach(() => dispose());

  describe('with tasks that Git doesn’t track yet', () => {
    const TASKS = ['state/one.md', 'state/two.md'];
    const heldAt = async () =>
      (await ci.partly('-C', 'state', 'commit')).refused.map(
        ({ path, reason }) => `${reason} ${path}`,
      );
    beforeEach(async () => {
      await joinIn('state');
      track('state');
      for (const path of TASKS) ci.write(path, `---\nstatus: todo\n---\n${path}\n`);
      await sync();
    });

    for (const next of ['nothing', 'a new file', 'wn new', 'a pull']) {
      it(`commits no delete after a plain git clean and ${next}`, async () => {
        git('clean', '-f');
        const task = '---\nstatus: todo\n---\nAnother task, with other words.\n';
        if (next === 'a new file') ci.write('state/three.md', task);
        if (next === 'wn new')
          await ci.ok('-C', 'state', 'new', 'three.md', '--set', 'status=todo');
        if (next === 'a pull') {
          desk.write('three.md', task);
          await desk.ok('commit');
          await ci.ok('-C', 'state', 'pull');
        }
        for (let run = 0; run < 2; run++)
          assert.deepEqual(await heldAt(), ['changed_by_git one.md', 'changed_by_git two.md']);
        await ci.ok('-C', 'state', 'restore', 'one.md', '--at', '@');
        assert.deepEqual(await heldAt(), ['changed_by_git two.md']);
        await ci.ok('-C', 'state', 'commit', 'two.md', '--force');
        await sync();
        assert.deepEqual([desk.has('one.md'), desk.has('two.md')], [true, false]);
      });
    }

    it('commits the delete of one of them', async () => {
      ci.remove('state/one.md');
      await sync();
      assert(!desk.has('one.md'));
      ci.remove('state/two.md');
      await ci.ok('-C', 'state', 'rm', 'two.md');
      await sync();
      assert(!desk.has('two.md'));
    });

    it('commits the delete of all of them if Git ignores them', async () => {
      ci.write('.git/info/exclude', 'one.md\ntwo.md\n');
      for (const path of TASKS) ci.remove(path);
      await sync();
      assert(!desk.has('one.md') && !desk.has('two.md'));
    });
  });

  const PLACES = {
    'a subfolder': { folder: 'state', tracked: [] },
    'a subfolder with a file that Git tracks': { folder: 'state', tracked: ['state/plan.md'] },
    'the top, with a file that Git tracks': { folder: '.', tracked: ['plan.md'] },
  };
  for (const [place, { folder, tracked }] of Object.entries(PLACES)) {
    const setUp = async (): Promise<void> => {
      await joinIn(folder);
      if (tracked.length > 0) track(...tracked);
    };

    const NEXT = {
      join: () => joinIn(folder),
      commit: () => ci.ok('commit', '--force'),
      sync: () => ci.ok('sync', '--commit'),
      status: () => ci.ok('status', '--check'),
      'mkdir and sync': () => (ci.write(`${folder}/builds/1.txt`, 'one\n'), sync(folder)),
    };
    for (const [name, next] of Object.entries(NEXT)) {
      it(`in ${place} loses no file to git clean and ${name}`, async () => {
        await setUp();
        git('clean', '-ffdx');
        await next();
        ci.write(`${folder}/builds/1.txt`, 'one\n');
        await sync(folder);
        assert.deepEqual(desk.files(), [...NAMES, 'builds/1.txt'].sort());
        for (const path of NAMES) assert.equal(ci.read(`${folder}/${path}`), FILES[path]);
        assert.deepEqual(await changes(folder), []);
      });
    }

    it(`in ${place} keeps the user’s deletes and edits through a second join`, async () => {
      await setUp();
      ci.remove(`${folder}/builds`);
      ci.remove(`${folder}/site.conf`);
      ci.replace(`${folder}/plan.md`, 'My plan.\n');
      await joinIn(folder);
      assert.deepEqual(desk.files(), NAMES);
      await sync(folder);
      assert.deepEqual([desk.files(), desk.read('plan.md')], [['plan.md'], 'My plan.\n']);
    });
  }

  it('shows Git nothing but its files', async () => {
    await joinIn('state');
    track('state');
    assert.equal(git('status', '--porcelain', '--ignored'), '');
  });

  it('says once that it writes the files again, also those of unsent commits', async () => {
    await joinIn('state');
    ci.write('state/unsent.md', 'Unsent.\n');
    await ci.ok('commit');
    ci.remove('state');
    assert.match(
      (await ci.run('status')).notices,
      /removed or cleaned, so wn writes its files again/,
    );
    assert.equal((await ci.run('status')).notices, '');
    await sync();
    assert.equal(desk.read('unsent.md'), 'Unsent.\n');
  });

  it('takes a file that was made after the removal for no edit', async () => {
    await joinIn('state');
    track('state/plan.md');
    git('clean', '-ffdx');
    ci.write('state/site.conf', 'port 81\n');
    assert.match((await ci.run('status')).notices, /site\.conf differs, and is now site \(new\)/);
    await sync();
    assert.deepEqual(['site.conf', 'site (new).conf'].map(desk.read, desk), [
      'port 80\n',
      'port 81\n',
    ]);
  });

  it('keeps an edit and a delete of files that Git tracks', async () => {
    await joinIn('state');
    track('state/plan.md', 'state/builds');
    ci.replace('state/plan.md', 'My plan.\n');
    ci.remove('state/builds/0.txt');
    git('clean', '-ffdx');
    await joinIn('state');
    assert.deepEqual(await changes(), ['deleted builds/0.txt', 'modified plan.md']);
  });

  for (const isRemoved of [false, true]) {
    it(`updates the old version that Git puts back in a ${isRemoved ? 'new' : 'cleaned'} folder`, async () => {
      await joinIn('state');
      track('state/site.conf');
      desk.write('site.conf', 'port 443\n');
      await desk.ok('commit');
      await sync();
      if (isRemoved) ci.remove('state');
      git('clean', '-ffdx');
      git('reset', '--hard');
      await joinIn('state');
      assert.deepEqual([ci.read('state/site.conf'), await changes()], ['port 443\n', []]);
    });
  }

  it('loses no file if the folder is emptied, although Git tracks them all', async () => {
    await joinIn('state');
    track('state');
    for (const name of fs.readdirSync(join(ci.folder, 'state'))) ci.remove(`state/${name}`);
    await sync();
    assert.deepEqual(desk.files(), NAMES);
  });

  it('needs no marker while Git tracks all files, and still notices a new folder', async function () {
    needs(this, 'birth times');
    for (const path of NAMES) ci.write(`state/${path}`, FILES[path]);
    track('state');
    await joinIn('state');
    assert.ok(!ci.has(`state/${FOLDER_MARKER}`));
    ci.remove('state');
    await sleep(20);
    ci.write('state/builds/1.txt', 'one\n');
    await sync();
    assert.deepEqual(desk.files(), [...NAMES, 'builds/1.txt'].sort());
  });

  it('gets its marker with the first file that Git doesn’t track', async () => {
    for (const path of NAMES) ci.write(`state/${path}`, FILES[path]);
    track('state');
    await joinIn('state');
    ci.write('state/builds/1.txt', 'one\n');
    await ci.ok('commit');
    git('clean', '-ffdx');
    await sync();
    assert.equal(desk.read('builds/1.txt'), 'one\n');
  });

  it('deletes nothing on a branch without the folder, and lets Git switch back', async () => {
    await joinIn('state');
    git('branch', 'old');
    track('state');
    git('checkout', 'old');
    const { refused } = await ci.partly('commit');
    assert.match(refused[0].why, /^Git has removed all files/);
    git('checkout', 'main');
    assert.deepEqual(await changes(), []);
  });

  it('that an earlier version made loses no file to rm -r and mkdir', async function () {
    needs(this, 'birth times');
    await joinIn('state');
    ci.remove('.git/wn/tree/folder');
    ci.remove('state');
    await sleep(20);
    ci.write('state/builds/1.txt', 'one\n');
    await sync();
    assert.deepEqual(desk.files(), [...NAMES, 'builds/1.txt'].sort());
  });

  it('that an earlier version made keeps the user’s delete', async () => {
    await joinIn('state');
    for (const path of ['.git/wn/tree/folder', `state/${FOLDER_MARKER}`, 'state/plan.md'])
      ci.remove(path);
    await joinIn('state');
    assert.deepEqual(await changes(), ['deleted plan.md']);
  });

  it('goes on if the writing was stopped', async () => {
    for (let at = 0; at < 600; at++) desk.write(`many/${at}.txt`, `${at}\n`);
    await desk.ok('commit');
    await joinIn('state');
    ci.remove('state');
    assert.equal((await ci.interruptedAt('writing', 'join', ticket, 'state')).exit, 130);
    git('clean', '-ffdx');
    await ci.ok('sync', '--commit');
    assert.deepEqual([desk.files().length, ci.read('state/many/599.txt')], [603, '599\n']);
  });

  it('in a sandbox loses no file to git clean -d', async () => {
    await joinIn('state');
    await ci.ok('init', 'state', '--sandbox');
    git('clean', '-fd');
    assert.ok(!ci.has('state/plan.md'));
    await sync();
    assert.deepEqual([desk.files(), ci.read('state/plan.md')], [NAMES, 'The plan.\n']);
  });

  it('in a worktree loses no file, also once the worktree is removed', async () => {
    git('worktree', 'add', '../other');
    const state = join(ci.root, 'other/state');
    await joinIn(state);
    git('-C', '../other', 'clean', '-ffdx');
    await joinIn(state);
    assert.ok(fs.existsSync(join(state, 'plan.md')));
    git('worktree', 'remove', '--force', '../other');
    ci.env['WN_DIR'] = join(ci.folder, '.git/wn-worktrees/other');
    assert.equal((await ci.run('commit', '--force')).failure?.code, 'no_repository');
    await ci.ok('push');
    assert.deepEqual([desk.files(), fs.existsSync(state)], [NAMES, false]);
  });

  it('gets the files of its tag again', async () => {
    await desk.ok('tag', 'live');
    desk.write('site.conf', 'port 443\n');
    await desk.ok('commit');
    await joinIn('state', '--config', 'receive.tag=live');
    git('clean', '-ffdx');
    await joinIn('state', '--config', 'receive.tag=live');
    for (const path of NAMES) assert.equal(ci.read(`state/${path}`), FILES[path]);
  });

  it('leaves omitted folders out again', async () => {
    await joinIn('state', '--without', 'builds');
    git('clean', '-ffdx');
    await joinIn('state', '--without', 'builds');
    await sync();
    assert.deepEqual([ci.has('state/builds'), ci.has('state/plan.md')], [false, true]);
    assert.deepEqual(desk.files(), NAMES);
  });

  it('refuses init, clone and another workspace’s ticket, with a way back to the files', async () => {
    await joinIn('state');
    git('clean', '-ffdx');
    for (const argv of [['init'], ['clone', desk.folder]])
      assert.match((await ci.run(...argv, 'state')).failure?.hint ?? '', /removed.*: wn status$/);
    const other = new Machine(desk.root, 'other');
    await other.ok('init', other.folder);
    await other.ok('invite', '--out', `${ticket}2`);
    assert.equal((await ci.run('join', `${ticket}2`, 'state')).failure?.code, 'exists');
    await ci.ok('status', '--check');
    assert.equal(ci.read('state/plan.md'), 'The plan.\n');
  });

  it('keeps its tasks and their type through wn init --tasks', async () => {
    await ci.ok('init', '--tasks');
    await ci.ok('new', 'tasks/a.md');
    ci.write('tasks/wn.yaml', `${ci.read('tasks/wn.yaml')}# Ours.\n`);
    await ci.ok('commit');
    git('clean', '-ffdx');
    await ci.ok('init', '--tasks');
    assert.match(ci.read('tasks/wn.yaml'), /Ours/);
    assert.deepEqual([ci.has('tasks/a.md'), await changes('tasks')], [true, []]);
  });

  for (const isKept of [false, true]) {
    it(`serves a job with a new home, if the earlier one is ${isKept ? 'kept' : 'gone'}`, async () => {
      await joinIn('state');
      ci.write('state/unsent.md', 'Unsent.\n');
      await ci.ok('commit');
      git('clean', '-ffdx');
      if (!isKept) fs.rmSync(ci.home, { recursive: true });
      ci.env['WN_HOME'] = new Machine(desk.root, 'next').home;
      await joinIn('state');
      ci.write('state/builds/1.txt', 'one\n');
      await sync();
      assert.deepEqual(desk.files(), [...NAMES, 'builds/1.txt', 'unsent.md'].sort());
    });
  }

  for (const left of [[], ['root'], ['root', 'home', 'config'], ['root', 'config', 'joining']]) {
    it(`joins after a join that was killed, and left only: ${left.join(', ')}`, async () => {
      await joinIn('state');
      for (const name of fs.readdirSync(join(ci.folder, '.git/wn')))
        if (!left.includes(name)) ci.remove(`.git/wn/${name}`);
      git('clean', '-ffdx');
      await joinIn('state');
      await sync();
      assert.deepEqual([desk.files(), ci.read('state/plan.md')], [NAMES, 'The plan.\n']);
    });
  }
});
