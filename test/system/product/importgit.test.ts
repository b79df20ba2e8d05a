/** `wn import git` and `wn export git`: a history comes in and goes out again. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { GitReader } from '../../../src/node/readGit.js';
import { whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { workspaceOfOne, type Machine, type Workspace } from '../../commands/machine.js';

const NAMES = ['GIT_AUTHOR_NAME', 'GIT_AUTHOR_EMAIL', 'GIT_COMMITTER_NAME', 'GIT_COMMITTER_EMAIL'];
const ANN = Object.fromEntries(NAMES.map((name) => [name, 'Ann']));

describe('a Git repository', () => {
  let desk: Machine;
  let dispose: Workspace['dispose'];

  before(function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
  });
  beforeEach(async () => ({ desk, dispose } = await workspaceOfOne({ 'own.md': 'own\n' })));
  afterEach(() => dispose());

  const git = (folder: string, ...args: string[]): string =>
    execFileSync('git', ['-C', folder, ...args], {
      encoding: 'utf8',
      env: { ...process.env, ...ANN },
    });

  it('comes in with its history, which goes out again', async () => {
    const [from, to, out] = ['from', 'to', 'out'].map((name) => join(desk.root, name));
    execFileSync('git', ['init', '-q', from!]);
    const commit = (message: string): string =>
      git(from!, 'add', '-A') + git(from!, 'commit', '-qm', message);
    fs.writeFileSync(join(from!, 'a "b" \u00e9.md'), 'one\n');
    fs.writeFileSync(join(from!, 'gone.md'), 'gone\n');
    commit('first');
    fs.writeFileSync(join(from!, 'a "b" \u00e9.md'), 'one\ntwo\n');
    fs.rmSync(join(from!, 'gone.md'));
    fs.mkdirSync(join(from!, 'bin'));
    fs.writeFileSync(join(from!, 'bin/run'), '#!/bin/sh\n', { mode: 0o755 });
    fs.symlinkSync('bin/run', join(from!, 'link'));
    commit('second');
    assert.equal((await desk.ok('import', 'git', from!, to!)).commits, 2);
    assert.equal((await desk.ok('-C', to!, 'export', 'git', out!)).commits, 2);
    git(out!, 'fsck', '--strict');
    assert.deepEqual(git(out!, 'log', '--format=%s').trim().split('\n'), ['second', 'first']);
    for (const revision of ['HEAD', 'HEAD~1']) {
      const tree = (folder: string): string => git(folder, 'rev-parse', `${revision}^{tree}`);
      assert.equal(tree(out!), tree(from!), revision);
    }
    assert.equal(git(from!, 'status', '--short'), '');
  });

  it('comes in without the program git, too', async () => {
    const [from, to] = ['from', 'to'].map((name) => join(desk.root, name));
    execFileSync('git', ['init', '-q', from!]);
    fs.mkdirSync(join(from!, 'deep/er'), { recursive: true });
    fs.writeFileSync(join(from!, 'deep/er/run'), 'one\n', { mode: 0o755 });
    fs.symlinkSync('deep/er/run', join(from!, 'link'));
    git(from!, 'add', '-A');
    git(from!, 'commit', '-qm', 'first');
    git(from!, 'gc', '-q');
    fs.rmSync(join(from!, 'deep'), { recursive: true });
    fs.writeFileSync(join(from!, 'deep'), 'a file now\n');
    git(from!, 'add', '-A');
    git(from!, 'commit', '-qm', 'second');
    const reader = await GitReader.open(from!);
    const commits = await reader.commits();
    assert.deepEqual(
      commits.map(({ message, author }) => [message.trim(), author]),
      [
        ['first', 'Ann'],
        ['second', 'Ann'],
      ],
    );
    fs.mkdirSync(to!);
    await reader.checkOut(commits[0]!.id, to!);
    assert.equal(fs.readFileSync(join(to!, 'link'), 'utf8'), 'one\n');
    assert.equal(fs.statSync(join(to!, 'deep/er/run')).mode & 0o111, 0o111);
    await reader.checkOut(commits[1]!.id, to!);
    assert.equal(fs.readFileSync(join(to!, 'deep'), 'utf8'), 'a file now\n');
    await assert.rejects(GitReader.open(to!), { code: 'not_found' });
  });

  it('is never written over, and nothing is left of an import that failed', async () => {
    const taken = await desk.run('export', 'git', desk.folder);
    assert.equal(taken.failure?.code, 'exists');
    const to = join(desk.root, 'to');
    const none = await desk.run('import', 'git', desk.root, to);
    assert.equal(none.failure?.code, 'failed');
    assert(!fs.existsSync(to));
  });
});
