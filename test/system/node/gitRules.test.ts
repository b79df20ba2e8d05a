/** Ignore rules that count in a folder of a checkout, compared with `git check-ignore`. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { gitIgnoresCase, outerGitIgnoreRules } from '../../../src/node/workDir/gitRules.js';
import { openWorkDir } from '../../../src/node/workDir/workDir.js';
import { scan } from '../../../src/tree/scan/scan.js';
import { TreeState } from '../../../src/tree/snapshot/state.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { SimDisk } from '../../sim/disk.js';
import { Seeded } from '../../sim/random.js';
import { skip } from '../../support/skip.js';

/** Number of runs, which start a `git` each. */
const RUNS = 40;
const SEED = 1;
const FILES = [
  'a.md',
  'b.md',
  'a/a.md',
  'a/b/c',
  'a/c.log',
  'b/a/b.md',
  'c',
  'ab/b.log',
  'x y/c .md',
];

describe('node/gitrules', function () {
  let root: string;
  let repo: string;
  let env: Readonly<Record<string, string>>;

  before(function () {
    if (spawnSync('git', ['--version']).status !== 0) skip(this, 'needs git');
  });
  beforeEach(() => {
    root = tempFolder();
    repo = join(root, 'repo');
    env = { PATH: process.env['PATH'] ?? '', HOME: root, GIT_CONFIG_NOSYSTEM: '1' };
    git('init', '-q', repo);
  });
  afterEach(() => {
    removeFolder(root);
  });

  const git = (...args: readonly string[]): string =>
    execFileSync('git', args, { env, encoding: 'utf8' });

  const write = (path: string, text: string): void => {
    const file = join(root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  };

  /** The files that a commit in `repo/place` would take. */
  async function taken(place: string): Promise<readonly string[]> {
    const folder = join(repo, place);
    const dir = openWorkDir(folder, {
      outerRules: () => outerGitIgnoreRules(folder, env),
      rulesIgnoreCase: (onDisk) => gitIgnoresCase(folder, env, onDisk),
    });
    const nothing = await TreeState.load(new SimDisk({ random: new Seeded(1) }).open(), () => true);
    const { added } = scan(dir, nothing, { nowMs: 0 });
    return added.filter(({ type }) => type === 'file').map(({ path }) => path);
  }

  function fill(place: string): void {
    for (const path of FILES) write(`repo/${place}/${path}`, path);
  }

  async function expectTaken(place: string, expected: readonly string[]): Promise<void> {
    assert.deepEqual([...(await taken(place))].sort(), [...expected].sort());
  }

  it('takes in rules of parent folders, of info/exclude and of core.excludesFile', async () => {
    fill('sub/notes');
    write('repo/.gitignore', '*.log\n/sub/notes/c\n');
    write('repo/sub/.gitignore', 'notes/a/b\n!c.log\n');
    write('repo/.git/info/exclude', 'b.md\n*.log\n');
    write('mine', 'x*\n');
    git('-C', repo, 'config', 'core.excludesFile', '~/mine');
    await expectTaken('sub/notes', ['a.md', 'a/a.md', 'a/c.log']);
  });

  it("finds the user's rules in their default place, and none where the setting is empty", async () => {
    fill('notes');
    write('.config/git/ignore', '*.md\n');
    await expectTaken('notes', ['a/b/c', 'a/c.log', 'c', 'ab/b.log']);
    write('.gitconfig', '[core]\nexcludesFile =\n');
    await expectTaken('notes', FILES);
  });

  it('finds the shared rules from a linked worktree', async () => {
    git(
      '-C',
      repo,
      '-c',
      'user.name=a',
      '-c',
      'user.email=a@b',
      'commit',
      '-q',
      '--allow-empty',
      '-m',
      'x',
    );
    write('repo/.git/info/exclude', '*.log\n');
    git('-C', repo, 'worktree', 'add', '-q', join(repo, 'tree'));
    fill('tree/notes');
    await expectTaken(
      'tree/notes',
      FILES.filter((path) => !path.endsWith('.log')),
    );
  });

  for (const rule of ['notes/', '/notes', 'notes/*', 'notes/**', '*', 'n*']) {
    it(`'${rule}' keeps the workspace out of Git, and not out of wn`, async () => {
      fill('notes');
      write('repo/.gitignore', `${rule}\n*.log\n`);
      await expectTaken(
        'notes',
        FILES.filter((path) => !path.endsWith('.log')),
      );
    });
  }

  it('reads nothing outside of a checkout', () => {
    write('.gitignore', '*.md\n');
    assert.deepEqual(outerGitIgnoreRules(root, env), []);
  });

  /** Which of these files in `repo/place` Git ignores. */
  function ignoredByGit(place: string, paths: readonly string[]): ReadonlySet<string> {
    const { stdout } = spawnSync('git', ['check-ignore', '--no-index', '-z', '--stdin'], {
      ...{ cwd: join(repo, place), env, encoding: 'utf8', input: paths.join('\0') },
    });
    return new Set(stdout.split('\0'));
  }

  it('matches letter case as core.ignoreCase says', async () => {
    fill('notes');
    write('repo/.gitignore', '*.LOG\n/NOTES/c\n');
    write('repo/notes/.gitignore', 'B.md\n!C.log\n.gitignore\n');
    for (const [config, count] of [
      ['[core]\n\tignorecase = true\n', 5],
      ['[core]\n\tignorecase = false\n', 9],
      ['[core]\nignoreCase\n', 5],
      ['[core]\nIgnoreCase=yes\n[core]\nignorecase = off\n', 9],
    ] as const) {
      write('repo/.git/config', config);
      const ignored = ignoredByGit('notes', FILES);
      const kept = FILES.filter((path) => !ignored.has(path));
      assert.equal(kept.length, count, config);
      await expectTaken('notes', kept);
      assert.equal(gitIgnoresCase(repo, env, true), count === 5, 'on a disk that ignores case');
    }
  });

  it('agrees with git check-ignore on any rules', async () => {
    const place = 'n/o';
    fill(place);
    // A rule that matches these names matches all: then Git leaves out the whole workspace.
    for (const path of ['zz', 'yy/zz']) write(`repo/${place}/${path}`, path);
    const part = fc.constantFrom(
      ...'a b c n o a* *b ? ** * [ab] [!a] *.md *.log \\a'.split(' '),
      'x y',
    );
    const pattern = fc
      .tuple(
        fc.constantFrom('', '', '', '!', '!', '#', '\\!'),
        fc.constantFrom('', '', '/', '**/', 'n/', '/n/o/', 'o/', '*/'),
        fc.array(part, { minLength: 1, maxLength: 3 }),
        fc.constantFrom('', '', '', '/', '/**', ' ', '\t', '\\ '),
      )
      .map(([sign, start, parts, end]) => `${sign}${start}${parts.join('/')}${end}`);
    const file = fc
      .tuple(fc.array(pattern, { maxLength: 5 }), fc.constantFrom('\n', '\r\n'), fc.boolean())
      .map(([lines, end, ends]) => lines.join(end) + (ends ? end : ''));
    const outer = ['.git/info/exclude', '.gitignore', 'n/.gitignore'];
    const inner = [`${place}/.gitignore`, `${place}/a/.gitignore`];
    const all = [...FILES, 'zz', 'yy/zz', '.gitignore', 'a/.gitignore'];
    const writeAll = (paths: readonly string[], texts: readonly string[]): void =>
      paths.forEach((path, at) => write(`repo/${path}`, texts[at] ?? ''));
    await fc.assert(
      fc.property(fc.tuple(file, file, file), fc.tuple(file, file), async (above, own) => {
        writeAll(outer, above);
        writeAll(inner, []);
        fc.pre(ignoredByGit(place, ['zz', 'yy/zz']).size < 3);
        writeAll(inner, own);
        const ignored = ignoredByGit(place, all);
        await expectTaken(
          place,
          all.filter((path) => !ignored.has(path)),
        );
      }),
      { numRuns: RUNS, seed: SEED },
    );
  });
});
