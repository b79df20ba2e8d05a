/** A workspace at the top of a Git work tree, whose user switches branches. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { skip } from '../../support/skip.js';
import { Machine } from '../../commands/machine.js';

describe('in a Git work tree', function () {
  let root: string;
  let desk: Machine;

  const git = (...args: readonly string[]): void => {
    const who = ['-c', 'user.name=ann', '-c', 'user.email=ann@example.com'];
    execFileSync('git', ['-C', desk.folder, ...who, ...args], { stdio: 'pipe' });
  };

  before(function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'needs git');
  });
  beforeEach(async () => {
    root = tempFolder();
    desk = new Machine(root, 'desk');
    mkdirSync(desk.folder);
    git('init', '-q', '-b', 'main');
    for (const name of ['both.md', 'gone.md', 'own.md']) desk.write(name, `${name}\n`);
    git('add', 'both.md', 'gone.md');
    git('commit', '-qm', 'first');
  });
  afterEach(() => {
    removeFolder(root);
  });

  async function switched(): Promise<void> {
    await desk.ok('init', '--here');
    await desk.ok('commit');
    git('switch', '-qc', 'topic');
  }

  function changeOnBranch(): void {
    desk.write('both.md', 'of the topic\n');
    git('commit', '-qam', 'topic');
  }

  async function expectStopped(...line: readonly string[]): Promise<void> {
    const { exit, failure } = await desk.run(...line);
    assert.deepEqual([exit, failure?.code], [3, 'mass_change'], line.join(' '));
    assert.match(failure?.message ?? '', /switched to topic/);
  }

  for (const [what, change] of [
    ['rewrites', () => desk.write('both.md', 'of the topic\n')],
    ['adds', () => (desk.write('new.md', 'of the topic\n'), git('add', 'new.md'))],
    ['removes', () => desk.remove('gone.md')],
  ] as const) {
    it(`a switch that ${what} a file stops commits that nobody watches`, async () => {
      await switched();
      change();
      git('commit', '-qam', 'topic');
      await expectStopped('commit');
      await expectStopped('sync', '--commit');
      desk.write('trip/plan.md', 'Not in Git.\n');
      await expectStopped('schedule', 'run', '--commit');
      await desk.ok('show', 'trip/plan.md');
      assert.equal((await desk.ok('status')).changes.length, 1);
      await desk.ok('commit', '--force');
      desk.write('both.md', 'and on\n');
      await desk.ok('commit');
    });
  }

  for (const format of ['--index-version=4', '--split-index']) {
    it(`knows Git's files by an index that was written with ${format}`, async () => {
      if (format === '--split-index') git('update-index', format);
      else git('update-index', '--index-version', '4');
      await switched();
      changeOnBranch();
      await expectStopped('commit');
    });
  }

  it('asks Git for the branch where the file HEAD has none', async () => {
    await switched();
    // Looks like a repository with reftable: a file HEAD without a branch, and a Git that knows it.
    const path = process.env['PATH'] ?? '';
    const isTopic = '[ "$(cat "$0.branch")" = topic ]';
    const stub = join(root, 'bin/git');
    mkdirSync(join(root, 'bin'));
    writeFileSync(`${stub}.branch`, 'main');
    writeFileSync(
      stub,
      `#!/bin/sh\ncase "$*" in *symbolic-ref*) ${isTopic} && echo refs/heads/topic || echo refs/heads/main ;;\n*ls-files*) printf 'both.md\\0' ;; esac\n`,
    );
    chmodSync(stub, 0o755);
    writeFileSync(join(desk.folder, '.git/HEAD'), 'ref: refs/heads/.invalid\n');
    process.env['PATH'] = `${join(root, 'bin')}:${path}`;
    try {
      await desk.ok('commit', '--force');
      writeFileSync(`${stub}.branch`, 'topic');
      desk.write('both.md', 'of the topic\n');
      await expectStopped('commit');
    } finally {
      process.env['PATH'] = path;
    }
  });

  it('a renamed branch is the same branch', async () => {
    await desk.ok('init', '--here');
    await desk.ok('commit');
    git('branch', '-m', 'trunk');
    git('branch', '-m', 'topic');
    desk.write('both.md', 'typed\n');
    assert.notEqual((await desk.ok('commit')).commit, null);
  });

  it('a new branch with a former name is another branch', async () => {
    git('branch', '-m', 'topic');
    git('switch', '-qc', 'main');
    await desk.ok('init', '--here');
    await desk.ok('commit');
    git('switch', '-q', 'topic');
    changeOnBranch();
    await expectStopped('commit');
  });

  it('a branch that had the name long ago is another branch', async () => {
    git('branch', '-m', 'topic');
    git('switch', '-qc', 'main');
    await desk.ok('init', '--here');
    await desk.ok('commit');
    git('branch', '-m', 'other');
    git('switch', '-q', 'topic');
    changeOnBranch();
    await expectStopped('commit');
  });

  describe('at a terminal', () => {
    let asked: string[];

    function answering(answer: boolean): void {
      asked = [];
      const confirm = async (_, { text }) => (asked.push(text), answer);
      const context = Machine.prototype.context.bind(desk);
      desk.interactive = true;
      desk.context = (more) => context({ prompter: { ...context().prompter, confirm }, ...more });
    }

    beforeEach(async () => {
      desk.write('task.md', '---\nstatus: open\n---\nDo it.\n');
      await switched();
      changeOnBranch();
    });

    for (const line of ['commit', 'commit both.md', 'commit .', 'sync -m work', 'close task.md']) {
      it(`wn ${line} asks, and commits nothing after a no`, async () => {
        answering(false);
        await expectStopped(...line.split(' '));
        assert.deepEqual(asked, ['Commit these changes for everybody']);
        assert.equal((await desk.ok('status')).changes.length, 1);
      });
    }

    it('a yes counts until the next switch', async () => {
      answering(true);
      assert.match((await desk.run('commit')).notices, /switched to topic, and both.md changed/);
      desk.write('both.md', 'and on\n');
      await desk.ok('commit');
      assert.equal(asked.length, 1);
      assert.equal((await desk.ok('status')).clean, true);
    });

    it('a file that Git does not know needs no question, and neither does the hint', async () => {
      answering(false);
      desk.write('own.md', 'edited\n');
      assert.notEqual((await desk.ok('commit', 'own.md')).commit, null);
      assert.notEqual((await desk.ok('commit', '--allow-mass-change')).commit, null);
      assert.deepEqual(asked, []);
    });
  });

  it('an edit of a file that both branches have alike is the user’s own', async () => {
    await switched();
    changeOnBranch();
    desk.write('gone.md', 'mine\n');
    await desk.ok('commit', 'gone.md');
    await expectStopped('commit');
  });

  it('what Git does not know is committed on any branch', async () => {
    await switched();
    desk.write('own.md', 'edited\n');
    desk.write('new.md', 'new\n');
    assert.notEqual((await desk.ok('commit')).commit, null);
  });
});
