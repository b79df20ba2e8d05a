/** `wn import git` and `wn export git`: a history comes in and goes out again. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { openRepositoryForCall } from '../../../src/app/workspace/repository.js';
import { saltOfGitDate } from '../../../src/repo/past/api.js';
import { Seeded } from '../../sim/random.js';
import { whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { Machine, workspaceOfOne, type Workspace } from '../../commands/machine.js';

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
      stdio: 'pipe',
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

  it('goes out with each commit, also with files that lived for one commit', async () => {
    const out = join(desk.root, 'out');
    const expected = ['own.md'];
    for (const change of [
      () => desk.write('notes/deep/a.md', 'a\n'),
      () => desk.write('inbox/first.md', 'first\n'),
      () => desk.remove('inbox'),
      () => desk.write('inbox', 'now a file\n'),
      () => desk.rename('notes', 'old'),
      () => (desk.remove('inbox'), desk.write('inbox/second.md', 'second letter\n')),
      () => desk.rename('old/deep/a.md', 'a.md'),
    ]) {
      change();
      await desk.ok('commit');
      expected.push(desk.files().join('\n'));
    }
    await desk.ok('export', 'git', out);
    const commits = git(out, 'rev-list', '--reverse', 'HEAD').trim().split('\n');
    const files = commits.map((id) => git(out, 'ls-tree', '-r', '--name-only', id).trim());
    assert.deepEqual(files, expected);
  });

  it('gets no link that can lead outside', async () => {
    const [from, to] = [join(desk.root, 'from'), join(desk.root, 'to')];
    execFileSync('git', ['init', '-q', from]);
    for (const [name, target] of Object.entries({ top: '.', through: 'top/..', up: '..' }))
      fs.symlinkSync(target, join(from, name));
    git(from, 'add', '-A');
    git(from, 'commit', '-qm', 'links');
    const { refused } = await desk.partly('import', 'git', from, to);
    assert.deepEqual(
      refused.map(({ path }) => path),
      ['through', 'up'],
    );
    assert.deepEqual(fs.readdirSync(to).sort(), ['.wn', 'top']);
  });

  it('leaves out each version with a secret, unless --secret names its file', async () => {
    const token = `ghp_${'a1B2'.repeat(9)}`;
    const from = repository('from', { '.env': 'KEY=1\n', 'ci.yml': 'one\n' }, { 'ci.yml': token });
    git(from, 'rm', '-q', '.env');
    repository('from', { 'ci.yml': 'three\n' });
    const commitsWithToken = async (to: string) =>
      (await desk.forScript('-C', join(desk.root, to), 'log', '-S', token, '--json')).items.length;
    const { secretsLeftOut, warnings } = await desk.partly('import', 'git', from, '../to');
    assert.deepEqual([secretsLeftOut, await commitsWithToken('to')], [['.env', 'ci.yml'], 0]);
    assert.match(warnings.at(-1).why, /older versions are missing.*a GitHub token/);
    assert.equal((await desk.ok('-C', '../to', 'show', 'ci.yml')).body, 'three\n');
    const { failure } = await desk.run('import', 'git', from, '../some', '--secret', './ci.yml');
    const hinted = failure.message.split(': wn ')[1].replace('NEW-DIR', '../all');
    await desk.ok(...hinted.split(' '));
    assert.equal(await commitsWithToken('all'), 2);
  });

  it('keeps the plain text of a file that Git encrypts out, also if the rule is above the folder', async () => {
    const from = repository('from', { '.gitattributes': '*.key filter=crypt\n' });
    git(from, 'config', 'filter.crypt.clean', 'tr a-z A-Z');
    git(from, 'config', 'filter.crypt.smudge', 'tr A-Z a-z');
    fs.mkdirSync(join(from, 'sub'));
    for (const text of ['old', 'new']) repository('from', { 'sub/a.key': text });
    const { secretsLeftOut } = await desk.partly('import', 'git', join(from, 'sub'), '../to');
    assert.deepEqual(secretsLeftOut, ['a.key']);
    assert.equal((await desk.run('-C', '../to', 'commit')).exit, 3);
    assert.equal((await desk.ok('-C', '../to', 'show', 'a.key')).body, 'OLD');
  });

  it('gives a note the time of its last commit, also with a colon in its name', async () => {
    const [from, to] = [join(desk.root, 'from'), join(desk.root, 'to')];
    execFileSync('git', ['init', '-q', from]);
    fs.writeFileSync(join(from, '10:30.md'), 'plans\n');
    git(from, 'add', '-A');
    git(from, 'commit', '-qm', 'first', '--date', '2019-05-06T12:00:00Z');
    await desk.ok('import', 'git', from, to);
    await desk.ok('clone', to, join(desk.root, 'copy'));
    const { mtimeMs } = fs.statSync(join(desk.root, 'copy', '10:30.md'));
    assert.equal(Math.floor(mtimeMs), Date.UTC(2019, 4, 6, 12));
  });

  /** Commit N has the Nth date, and writes N into a.txt. Returns the workspace's commands. */
  async function importDated(dates: readonly string[], to = 'to') {
    const from = join(desk.root, `${to}.git`);
    execFileSync('git', ['init', '-q', from]);
    for (const [at, date] of dates.entries()) {
      fs.writeFileSync(join(from, 'a.txt'), `${at + 1}`);
      git(from, 'add', '-A');
      git(from, 'commit', '-qm', `number ${at + 1}`, '--date', date);
    }
    await desk.ok('import', 'git', from, `../${to}`);
    const wn = (...words: string[]) => desk.ok('-C', `../${to}`, ...words);
    const versionAt = async (time: string) =>
      (await desk.run('-C', `../${to}`, 'show', 'a.txt', '--at', time)).result?.body ?? 'none';
    return { from, wn, versionAt };
  }
  const march = (...days: number[]) => days.map((day) => `2021-03-${10 + day}T12:00:00Z`);

  it('keeps its dates for the log, for --at and past a purge, but not for an audit', async () => {
    const dates = march(1, 2, 3);
    const times = dates.map((date) => new Date(date).toISOString());
    const { wn, versionAt } = await importDated(dates);
    const log = async (...flags: string[]) => (await wn('log', 'a.txt', ...flags)).items.reverse();
    const commits = await log();
    assert.deepEqual(
      commits.map(({ time }) => time),
      times,
    );
    assert.ok(parseInt(commits[0].hlc) > Date.UTC(2022, 0));
    for (const [at, date] of dates.entries()) assert.equal(await versionAt(date), `${at + 1}`);
    assert.equal(await versionAt('2021-03-11T11:59:59Z'), 'none');
    assert.equal(await versionAt(commits[0].hlc), '1');
    assert.deepEqual(await log('--since', '2021-03-11T13:00Z', '--until', dates[1]!), [commits[1]]);
    const shown = await wn('show', 'a.txt');
    assert.deepEqual([shown.created.time, shown.time], [times[0], times[2]]);
    assert.equal((await wn('blame', 'a.txt', '--at', dates[1]!)).lines[0].time, times[1]);
    assert.doesNotMatch(JSON.stringify(await wn('audit')), /2021-03/);

    await wn('restore', 'a.txt', '--at', dates[0]!);
    assert.ok((await log()).at(-1).time > '2022');
    assert.deepEqual([await versionAt('@'), await versionAt('2022-01-01')], ['1', '3']);
    await wn('purge', '--message', commits[1].commit, '--yes');
    const { msg, time } = (await log())[1];
    assert.deepEqual([msg, time, await versionAt(dates[1]!)], ['(purged)', times[1], '2']);
  });

  it('lets no other commit claim a date', async () => {
    const { wn } = await importDated(march(1));
    const [lap, ticket] = [new Machine(desk.root, 'lap'), join(desk.root, 'ticket')];
    await wn('invite', '--act', 'write', '--via', join(desk.root, 'to'), '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    // The desk's own workspace is no import.
    for (const machine of [lap, desk]) {
      machine.write('forged.txt', 'new');
      const repository = await openRepositoryForCall(machine.context());
      const saltPrefix = saltOfGitDate({ seconds: 1e9, zoneMinutes: 0 });
      await repository.own.commit({ message: 'old', saltPrefix }).finally(() => repository.close());
      assert.ok((await machine.ok('log', 'forged.txt')).items[0].time > '2022');
      assert.equal((await machine.run('show', 'forged.txt', '--at', '2022-01-01')).exit, 1);
    }
    assert.equal((await lap.ok('show', 'a.txt', '--at', '2022-01-01')).body, '1');
  });

  it('has a version for each time, although some dates are out of order', async () => {
    // Commit 3 was rebased. The clocks of 5, 8 and 10 were wrong.
    const odd = ['2099-01-01T00:00:00Z', '@1 +0000', '2021-12-01T00:00:00Z'];
    const dates = [...march(1, 5, 2, 6), odd[0]!, ...march(7, 8), odd[1]!, ...march(9), odd[2]!];
    const { versionAt } = await importDated([...dates, ...march(10, 11)]);
    const found: string[] = [];
    for (const time of march(0, 1, 4, 5, 6, 7, 9, 11)) found.push(await versionAt(time));
    assert.deepEqual(found, ['none', '1', '1', '3', '4', '6', '9', '12']);
  });

  it('gets its dates and zones back, also after a second import without the program git', async () => {
    const dates = ['2021-03-01T23:30:00-03:30', '2099-01-01T00:10:00+05:45', '@0 +0000'];
    const { from, wn } = await importDated(dates);
    await wn('export', 'git', '../out');
    desk.env['PATH'] = from;
    await desk.ok('import', 'git', '../out', '../again');
    delete desk.env['PATH'];
    await desk.ok('-C', '../again', 'export', 'git', '../last');
    const datesIn = (folder: string) => git(folder, 'log', '--format=%aI');
    for (const name of ['out', 'last']) assert.equal(datesIn(join(desk.root, name)), datesIn(from));
  });

  it('gives old versions by the present path, after a folder was renamed', async () => {
    const from = repository(
      'from',
      { 'old/a.md': 'one\n', 'old/b.md': 'other\n' },
      { 'old/a.md': 'two\n' },
    );
    git(from, 'mv', 'old', 'new');
    git(from, 'rm', '-qf', 'new/b.md');
    git(from, 'commit', '-qm', 'rename', '--date', '2021-03-01T12:00:00Z');
    await desk.ok('import', 'git', from, '../to');
    assert.equal(
      (await desk.ok('-C', '../to', 'show', 'new/a.md', '--at', 'HEAD~2')).body,
      'one\n',
    );
    const { items } = await desk.ok('-C', '../to', 'list', '--deleted');
    assert.equal(items[0].deletedAt, '2021-03-01T12:00:00.000Z');
    await desk.ok('-C', '../to', 'restore', 'new', '--at', 'HEAD~2');
    assert.deepEqual(contents(join(desk.root, 'to')), { 'new/a.md': 'one\n' });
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
    desk.env['PATH'] = from!;
    assert.equal((await desk.ok('import', 'git', from!, to!)).commits, 2);
    assert.equal(fs.readFileSync(join(to!, 'deep'), 'utf8'), 'a file now\n');
    assert.equal((await desk.run('import', 'git', to!, 'other')).failure?.code, 'not_found');
    delete desk.env['PATH'];
    const out = join(desk.root, 'out');
    await desk.ok('-C', to!, 'export', 'git', out);
    assert.equal(git(out, 'log', '--format=%T %s'), git(from!, 'log', '--format=%T %s'));
  });

  /** Makes a repository with one commit for each set of files. Its message is their paths. */
  function repository(name: string, ...commits: readonly Record<string, string>[]): string {
    const folder = join(desk.root, name);
    execFileSync('git', ['init', '-q', folder]);
    for (const files of commits) {
      for (const [path, text] of Object.entries(files)) {
        fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
        fs.writeFileSync(join(folder, path), text);
      }
      git(folder, 'add', '-A', '--force');
      git(folder, 'commit', '-qm', Object.keys(files).join(' '));
    }
    return folder;
  }

  /** Each file's content by path, without a workspace's own data. */
  function contents(folder: string): Record<string, string> {
    const paths = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
    return Object.fromEntries(
      paths
        .filter((path) => !path.startsWith('.wn') && fs.lstatSync(join(folder, path)).isFile())
        .map((path) => [path, fs.readFileSync(join(folder, path), 'latin1')]),
    );
  }

  it('gives each commit’s tree, when files, links and folders replace each other', async () => {
    const [from, to, out] = ['from', 'to', 'out'].map((name) => join(desk.root, name));
    const random = new Seeded(1);
    repository('from', { 'keep.md': 'keep\n' });
    for (let step = 0; step < 40; step++) {
      const names = Array.from({ length: random.int(1, 3) }, () => random.pick(['a', 'b']));
      for (const [depth] of names.entries()) {
        const path = join(from!, ...names.slice(0, depth + 1));
        const isFolder = fs.lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
        if (depth === names.length - 1 || !isFolder)
          fs.rmSync(path, { force: true, recursive: true });
      }
      const file = join(from!, ...names);
      const kind = random.pick(['file', 'file', 'script', 'link', 'nothing']);
      if (kind !== 'nothing') fs.mkdirSync(dirname(file), { recursive: true });
      if (kind === 'link') fs.symlinkSync('target', file);
      else if (kind !== 'nothing')
        fs.writeFileSync(file, `${step}\n`, { mode: kind === 'script' ? 0o755 : 0o644 });
      fs.writeFileSync(join(from!, 'keep.md'), `${step}\n`);
      git(from!, 'add', '-A');
      git(from!, 'commit', '-qm', `step ${step}`);
    }
    await desk.ok('import', 'git', from!, to!);
    await desk.ok('-C', to!, 'export', 'git', out!);
    assert.equal(git(out!, 'log', '--format=%T %s'), git(from!, 'log', '--format=%T %s'));
  });

  it('gives an ignored file from the commit on that drops its rule', async () => {
    const [to, out] = ['to', 'out'].map((name) => join(desk.root, name));
    const from = repository(
      'from',
      { '.gitignore': '*.log\n', 'deep/er/a.log': 'a\n', 'deep/er/b.md': 'b\n' },
      { 'one.md': '1\n' },
      { '.gitignore': '*.bak\n' },
      { 'two.md': '2\n' },
    );
    await desk.ok('import', 'git', from, to!);
    await desk.ok('-C', to!, 'export', 'git', out!);
    assert.equal(git(out!, 'log', '--format=%s', '--', 'deep/er/a.log'), '.gitignore\n');
  });

  it('gives only the named folder, and the commits that changed it', async () => {
    const from = repository('from', { 'pay.csv': '1' }, { 'a/docs/x.md': 'x' }, { 'pay.csv': '2' });
    const to = join(desk.root, 'to');
    assert.equal((await desk.ok('import', 'git', join(from, 'a/docs'), to)).commits, 1);
    assert.deepEqual(contents(to), { 'x.md': 'x' });
    fs.mkdirSync(join(from, 'untracked'));
    for (const folder of ['untracked', '.git/refs']) {
      const { failure } = await desk.run('import', 'git', join(from, folder), `${to}2`);
      assert.match(failure?.message ?? '', /has no files in|is no part of/, folder);
      assert(!fs.existsSync(`${to}2`));
    }
  });

  it('stays as it is, whatever the settings, hooks and variables of Git say', async () => {
    const theme = repository('theme', { 'colour.md': 'blue' });
    const from = repository('from', { 'a.md': 'a\n', '.gitattributes': '*.md filter=mark\n' });
    git(from, '-c', 'protocol.file.allow=always', 'submodule', 'add', '-q', theme, 'theme');
    git(from, 'commit', '-qm', 'theme');
    const script = join(from, '.git/hooks/post-index-change');
    fs.mkdirSync(dirname(script), { recursive: true });
    fs.writeFileSync(script, `#!/bin/sh\ntouch '${from}/ran'\n`, { mode: 0o755 });
    for (const key of ['filter.mark.smudge', 'core.fsmonitor']) git(from, 'config', key, script);
    for (const key of ['submodule.recurse', 'core.splitIndex', 'core.autocrlf'])
      git(from, 'config', key, 'true');
    desk.env['GIT_DIR'] = join(theme, '.git');
    const before = [contents(from), contents(theme)];
    const to = join(desk.root, 'to');
    const { refused } = await desk.partly('import', 'git', from, to);
    await desk.ok('-C', to, 'export', 'git', join(desk.root, 'out'));
    assert.deepEqual([contents(from), contents(theme)], before);
    assert.deepEqual(refused, [
      { path: 'theme', reason: 'not_imported', why: 'it is a submodule' },
    ]);
    assert.equal(contents(to)['a.md'], 'a\n');
  });

  it('fetches nothing into a partial clone', async () => {
    const full = repository('full', { 'a.md': 'old' }, { 'a.md': 'new' });
    git(full, 'config', 'uploadpack.allowFilter', 'true');
    git(desk.root, 'clone', '-q', '--filter=blob:none', `file://${full}`, 'from');
    const from = join(desk.root, 'from');
    const before = contents(from);
    const { failure } = await desk.run('import', 'git', from, join(desk.root, 'to'));
    assert.equal(failure?.code, 'failed');
    assert.match(failure?.hint ?? '', /without --filter/);
    assert.deepEqual(contents(from), before);
  });

  const pointer = (id: string, extension = ''): string =>
    `version https://git-lfs.github.com/spec/v1\n${extension}oid sha256:${id}\nsize 5\n`;

  /** Imports into the folder `name`. Each warning is one line. */
  async function imported(from: string, name = 'to') {
    const to = join(desk.root, name);
    const { result, exit, failure } = await desk.run('import', 'git', from, to);
    assert.equal(exit, result?.refused.length === 0 ? 0 : 3, failure?.message);
    const lines = (list: unknown): string[] =>
      (list as { path: string; why: string }[]).map(({ path, why }) => `${path}: ${why}`);
    return {
      files: contents(to),
      refused: lines(result.refused),
      warnings: lines(result.warnings),
    };
  }

  it('gives files with the conversions of their attributes, also from above the folder', async () => {
    const from = repository(
      'from',
      { '.gitattributes': '*.u working-tree-encoding=UTF-16LE\n*.c ident\n' },
      { 'd/a b.bat': 'a\nb\n', 'd/t.u': 'h\0i\0', 'd/v.c': '$Id$\n', 'd/plain': 'a\n' },
      { 'd/.gitattributes': '*.bat eol=crlf\n' },
    );
    fs.writeFileSync(join(desk.root, 'attributes'), '*.c eol=crlf\n');
    git(from, 'config', 'core.attributesFile', join(desk.root, 'attributes'));
    const { files, warnings } = await imported(join(from, 'd'));
    assert.deepEqual(files, {
      '.gitattributes': '*.bat eol=crlf\n',
      'a b.bat': 'a\r\nb\r\n',
      't.u': 'h\0i\0',
      'v.c': `$Id: ${git(from, 'rev-parse', 'HEAD:d/v.c').trim()} $\r\n`,
      plain: 'a\n',
    });
    assert.deepEqual(warnings, []);
    fs.mkdirSync(join(from, '.git/info'), { recursive: true });
    fs.writeFileSync(join(from, '.git/info/attributes'), 'plain working-tree-encoding=unknown\n');
    assert.match((await imported(from, 'bad')).warnings.join(), /^d\/plain: Git couldn’t convert/);
    desk.env['PATH'] = from;
    assert.deepEqual(
      (await imported(from, 'no-git')).warnings.map((line) => line.replace(/:.*install Git.*/, '')),
      ['.gitattributes', '.git/info/attributes', 'd/.gitattributes'],
    );
  });

  it('gives the checked-out version of a file with a filter, and runs no filter', async () => {
    const from = repository('from', { '.gitattributes': '*.key filter=upper eol=crlf\n' });
    git(from, 'config', 'filter.upper.clean', 'tr a-z A-Z');
    for (const text of ['old', 'new']) repository('from', { 'a.key': text });
    const settings = join(desk.root, 'settings');
    const ran = join(desk.root, 'ran');
    git(from, 'config', '--file', settings, 'filter.upper.smudge', `touch '${ran}'`);
    desk.env['GIT_CONFIG_GLOBAL'] = settings;
    const { files, warnings } = await imported(from);
    assert.equal(files['a.key'], 'new');
    assert.match(warnings.join('\n'), /^a.key: .*older versions.*\na.key: .*from the checkout.*$/);
    git(desk.root, 'clone', '-q', '--bare', from, 'bare');
    const bare = await imported(join(desk.root, 'bare'), 'from-bare');
    assert.equal(bare.files['a.key'], 'NEW');
    assert.match(bare.warnings.join('\n'), /^a.key: .*the file is as Git stores it/m);
    assert(!fs.existsSync(ran));
  });

  it('gives LFS files by their attribute, and the import names versions that it lacks', async () => {
    const [fetched, missing] = ['ab'.repeat(32), 'cd'.repeat(32)];
    const from = repository(
      'from',
      { '.gitattributes': '*.bin filter=lfs\n', 'a.bin': pointer(missing) },
      {
        'a.bin': pointer(fetched),
        'damaged.bin': pointer('ab'),
        'example.md': pointer(fetched),
        'packed.bin': pointer(fetched, `ext-0-zip sha256:${missing}\n`),
      },
    );
    git(from, 'config', 'lfs.storage', 'store');
    git(from, 'config', 'lfs.extension.zip.smudge', 'false');
    fs.writeFileSync(join(from, 'packed.bin'), 'unpacked');
    fs.mkdirSync(join(from, '.git/store/objects/ab/ab'), { recursive: true });
    fs.writeFileSync(join(from, '.git/store/objects/ab/ab', fetched), 'large');
    const { files, refused, warnings } = await imported(from);
    assert.deepEqual(
      [files['a.bin'], files['example.md'], files['packed.bin']],
      ['large', pointer(fetched), 'unpacked'],
    );
    assert.match(refused.join('\n'), /^damaged.bin: its LFS pointer can’t be read.*$/);
    assert.match(
      warnings.join('\n'),
      /^a.bin: older versions are missing.*git lfs fetch --all.*\npacked.bin: .*extension zip.*$/,
    );
  });

  it('gives the LFS files that it has, and the import lists each file that is left out', async () => {
    const [fetched, missing] = ['ab'.repeat(32), 'cd'.repeat(32)];
    const from = repository('from', {
      '.gitattributes': '*.bin filter=lfs\n',
      '.gitignore': '*.log\n',
      'a.log': 'tracked',
      'aux.md': 'a device on Windows',
      'fetched.bin': pointer(fetched),
      'missing.bin': pointer(missing),
    });
    fs.mkdirSync(join(from, '.git/lfs/objects/ab/ab'), { recursive: true });
    fs.writeFileSync(join(from, '.git/lfs/objects/ab/ab', fetched), 'large');
    const to = join(desk.root, 'to');
    const { refused } = await desk.partly('import', 'git', from, to);
    const paths = (refused as readonly { path: string }[]).map(({ path }) => path);
    assert.deepEqual(paths, ['a.log', 'aux.md', 'missing.bin']);
    assert.equal(contents(to)['fetched.bin'], 'large');
  });

  it('has more than its current branch, and the import names all of it', async () => {
    const from = repository(
      'from',
      { '.gitignore': '*.log\n', 'old.log': '1', 'aux.md': '1', 'a.md': 'a\n', 'b.md': 'b\n' },
      { 'c.md': 'c\n' },
    );
    git(from, 'rm', '-q', 'old.log', 'aux.md');
    git(from, 'commit', '-qm', 'tidy');
    git(from, 'tag', 'v1');
    git(from, 'branch', 'merged', 'HEAD~1');
    git(from, 'branch', 'draft', git(from, 'commit-tree', '-m', 'x', 'HEAD^{tree}').trim());
    fs.writeFileSync(join(from, 'a.md'), 'edited\n');
    fs.writeFileSync(join(from, 'b.md'), 'b\r\n');
    fs.mkdirSync(join(from, 'new'));
    for (const path of ['new/d.md', 'staged.md']) fs.writeFileSync(join(from, path), 'new\n');
    git(from, 'add', 'staged.md');
    const before = contents(from);
    const { refused, warnings } = await imported(from);
    assert.deepEqual(refused, []);
    const expected = [
      /^aux.md: older versions are missing.*the name/,
      /^old.log: older versions are missing.*ignore rule/,
      /^\.: branches .*: draft$/,
      /^\.: tags .*: v1$/,
      /^new\/: it isn’t committed/,
      /^staged.md: it isn’t committed/,
      /^a.md: the checkout has changes/,
    ];
    assert.equal(warnings.length, expected.length, warnings.join('\n'));
    for (const [index, line] of warnings.entries()) assert.match(line, expected[index]!);
    const inside = await desk.run('-C', from, 'import', 'git', '.');
    assert.match(inside.failure?.hint ?? '', /name a folder/);
    assert.deepEqual(contents(from), before);
  });

  it('comes in as a shallow clone, a linked worktree, or with SHA-256 names', async () => {
    const full = repository('full', { 'a.md': 'old' }, { 'a.md': 'new' });
    git(desk.root, 'clone', '-q', '--depth=1', `file://${full}`, 'shallow');
    git(full, 'worktree', 'add', '-q', '--detach', '../linked', 'HEAD');
    git(desk.root, 'init', '-q', '--object-format=sha256', 'long');
    repository('long', { 'a.md': 'new' });
    git(desk.root, 'init', '-q', 'empty');
    const outcomes = async (round: string): Promise<string[]> => {
      const lines: string[] = [];
      for (const name of ['shallow', 'linked', 'long', 'empty']) {
        const [from, to] = [join(desk.root, name), join(desk.root, name + round)];
        const { result, failure } = await desk.run('import', 'git', from, to);
        if (failure === undefined) assert.deepEqual(contents(to), { 'a.md': 'new' });
        lines.push(failure?.hint ?? `${result.commits} ${result.warnings[0]?.why ?? 'whole'}`);
      }
      return lines;
    };
    const withGit = /^1 .*--unshallow.*\n2 whole\n1 whole\n.*switch to a branch/;
    assert.match((await outcomes('1')).join('\n'), withGit);
    desk.env['PATH'] = full;
    const without = /^1 .*--unshallow.*\n.*install Git\n.*install Git\n.*switch to a branch/;
    assert.match((await outcomes('2')).join('\n'), without);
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
