/**
 * `npm run bench:history -- GIT-FOLDER FILE` imports a real repository, and asks `wn` and Git the same
 * questions about its history and about one of its files. Git gets only the first parents, as `wn` does.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { paired, row, run, table } from './measure.js';

const WN = [process.execPath, join(import.meta.dirname, '../bin/wn.js')];
const RUNS = 5;

const [from, file] = process.argv.slice(2);
if (from === undefined || file === undefined)
  throw new Error(
    'name a Git repository and a file in it: npm run bench:history -- ../flask src/flask/app.py',
  );

const top = mkdtempSync(join(tmpdir(), 'wn-bench-'));
const git = (folder: string, words: readonly string[], input?: string): string =>
  execFileSync('git', ['-C', folder, ...words], { encoding: 'utf8', input, maxBuffer: 1 << 30 });

/** Makes the folder `git`, with one commit for each first parent of `source`. */
function cloneFirstParents(source: string): void {
  const line = join(top, 'line');
  git(top, ['init', '-q', '--initial-branch=main', line]);
  const objects = git(source, ['rev-parse', '--path-format=absolute', '--git-path', 'objects']);
  writeFileSync(join(line, '.git/objects/info/alternates'), objects);
  const commit =
    'commit refs/heads/main%ncommitter a <a@localhost> %ct +0000%ndata 41%n%H%nM 040000 %T ""%n';
  git(
    line,
    ['fast-import', '--quiet'],
    git(source, ['log', '--first-parent', '--reverse', `--format=${commit}`]),
  );
  git(top, ['clone', '-q', '--no-local', line, 'git']);
}

try {
  const env = { WN_HOME: join(top, 'home') };
  // Exit code 3 means that a file which looks like a secret was left out.
  const importer = ['sh', '-c', '"$@" || [ $? = 3 ]', 'sh', ...WN, 'import', 'git'];
  const imported = run([...importer, resolve(from), 'wn'], { cwd: top, env });
  // As after a clone. The import's own index has more checkpoints of recent texts.
  run([...WN, '-C', 'wn', 'reindex'], { cwd: top, env });
  cloneFirstParents(resolve(from));
  const questions = ['log -n 20 --stat', 'log -p -n 5', 'diff HEAD~100', `blame ${file}`];
  const rows = questions.map((question) => {
    const ask = (program: readonly string[], folder: string) => (): number =>
      run([...program, '-C', folder, ...question.split(' ')], { cwd: top, env }).cpuMs;
    const { a, b, ratio } = paired(RUNS, ask(WN, 'wn'), ask(['git'], 'git'));
    return row(`\`${question}\``, `${a.toFixed(0)} ms`, `Git ${b.toFixed(0)} ms`, ratio);
  });
  const commits = git(join(top, 'git'), ['rev-list', '--count', 'HEAD']).trim();
  console.log(
    `${table(rows)}\nThe import of ${commits} commits took ${(imported.cpuMs / 1_000).toFixed(0)} s of CPU.`,
  );
} finally {
  rmSync(top, { recursive: true, force: true });
}
