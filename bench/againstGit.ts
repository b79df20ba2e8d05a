/**
 * Compares `wn blame` and `wn log -p` with Git. First run `wn import git REPOSITORY WORKSPACE`, then
 * `node --import ./scripts/typescript.mjs bench/againstGit.ts REPOSITORY WORKSPACE`. Prints each line and each patch that differs.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { BlameResult } from '../src/app/history/blame.js';

const FILES = 50;
const OUTPUT = { encoding: 'utf8', maxBuffer: 2 ** 29, stdio: 'pipe' } as const;
const [repository = '', workspace = ''] = process.argv.slice(2).map((path) => resolve(path));
const scratch = mkdtempSync(join(tmpdir(), 'wn-against-git-'));

const git = (args: readonly string[], input = ''): string =>
  execFileSync('git', ['-C', scratch, ...args], { ...OUTPUT, input });
const wn = (...args: readonly string[]): string =>
  execFileSync(process.execPath, [resolve('bin/wn.js'), '-C', workspace, ...args], OUTPUT);

/** Applies the patches in turn to Git's index. Returns Git's commit for each of wn's. */
function comparePatches(): ReadonlyMap<string, string> {
  const patches = wn('log', '-p', '--exact', '-n', '0').split(/^(?=\w{10} {2}\d{4}-)/m);
  const commits = new Map<string, string>();
  let equal = 0;
  for (const patch of patches.reverse()) {
    const commit = /^ {4}Git (\w{10}):/m.exec(patch)?.[1];
    if (commit === undefined) continue;
    commits.set(patch.slice(0, 10), commit);
    git(['apply', '--cached', '--allow-empty'], patch);
    const differences = git(['diff-index', '--cached', '--numstat', commit]);
    // Git prints dashes in place of the numbers for a binary file.
    if (/^\d/m.test(differences)) console.log(`patch of ${commit}: ${differences.trim()}`);
    else equal += 1;
    if (differences !== '') git(['read-tree', commit]);
  }
  console.log(`${equal} of ${commits.size} patches give the commit's text files`);
  return commits;
}

/** Takes files evenly from the sorted list of all text files. */
function compareBlame(commits: ReadonlyMap<string, string>): void {
  const all = git(['grep', '-Ilz', '--cached', '.']).split('\0').slice(0, -1);
  const paths = Array.from(
    { length: FILES },
    (_, at) => all[Math.floor((at * all.length) / FILES)]!,
  );
  let [equal, count] = [0, 0];
  for (const path of new Set(paths)) {
    const expected = git(['blame', '--first-parent', '--root', '-ls', 'HEAD', '--', path]).split(
      '\n',
    );
    const { result } = JSON.parse(wn('blame', path, '--json')) as { result: BlameResult };
    for (const { line, text, commit } of result.lines) {
      if (text.trim() === '') continue;
      const [ours, theirs] = [commits.get(commit.slice(0, 10)), expected[line - 1]?.slice(0, 10)];
      count += 1;
      if (ours === theirs) equal += 1;
      else console.log(`${path}:${line}: wn ${ours}, Git ${theirs}: ${text}`);
    }
  }
  console.log(`${equal} of ${count} non-empty lines have the commit that Git names`);
}

try {
  git(['clone', '--quiet', '--shared', '--no-checkout', repository, '.']);
  compareBlame(comparePatches());
} finally {
  rmSync(scratch, { recursive: true });
}
