/** Workspaces with many files: the first commit, a clone, a search, and Ctrl-C. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianSample, row, run, type Row, type Sample } from './measure.js';
import { ownHomes } from './remotes.js';
import { copyRealTree, writeTasks } from './trees.js';

const WN = [process.execPath, join(import.meta.dirname, '../bin/wn.js')] as const;
const TASKS = 20_000;
/** Shares of a command's time: one in its first phase, and one in a later phase. */
const INTERRUPTED_AT = [0.2, 0.55];

/** A workspace that is also a Git repository. Neither has a commit of the files yet. */
function workspace(folder: string, fill: (cwd: string) => unknown) {
  const [cwd, env] = [join(folder, 'desk'), ownHomes(folder)];
  fill(cwd);
  const wn = (...args: readonly string[]): Sample => run([...WN, ...args], { cwd, env });
  const shell = (line: string): Sample => run(['sh', '-c', line], { cwd, env });
  wn('init', '--no-recovery-key');
  shell('git init -q . && echo .wn > .git/info/exclude');
  return { cwd, env, wn, shell };
}

function cost({ cpuMs, rssMiB }: Sample): string {
  return `${(cpuMs / 1000).toFixed(2)} s, ${rssMiB.toFixed(0)} MiB`;
}

function costRow(measure: string, ours: Sample, peer: string, theirs: Sample): Row {
  return row(`${measure}, CPU`, cost(ours), `${peer} ${cost(theirs)}`, ours.cpuMs / theirs.cpuMs);
}

function aloneRow(measure: string, ours: string): Row {
  return { measure, ours, peer: '', ratio: '' };
}

/** The time that a command takes to end after a Ctrl-C that comes `afterMs` after its start. */
async function msToEnd(
  { cwd, env }: ReturnType<typeof workspace>,
  afterMs: number,
  ...args: readonly string[]
): Promise<number> {
  const options = { cwd, env: { ...process.env, ...env }, stdio: 'ignore' } as const;
  const child = spawn(WN[0], [WN[1], ...args], options);
  const ended = once(child, 'exit');
  await sleep(afterMs);
  const sentMs = performance.now();
  child.kill('SIGINT');
  const [code] = (await ended) as [number | null];
  if (code !== 130) throw new Error(`wn ${args.join(' ')} ended with ${code} after Ctrl-C`);
  return performance.now() - sentMs;
}

function listRow({ wn, shell }: ReturnType<typeof workspace>): Row {
  const ours: Sample[] = [];
  const theirs: Sample[] = [];
  for (let round = 0; round < 15; round++) {
    ours.push(wn('list', 'ready'));
    theirs.push(shell(`exec git grep -l '^status: todo'`));
  }
  return costRow(
    '`wn list ready` over these, 2,000 matches',
    medianSample(ours),
    '`git grep`',
    medianSample(theirs),
  );
}

/** Makes the first commit and a clone, with `wn` and with Git. */
function commitAndClone({ wn, shell }: ReturnType<typeof workspace>, files: string) {
  // Otherwise a command that syncs the disk would also pay for the files of the one before.
  const flushed = (command: () => Sample): Sample => (shell('sync -f .'), command());
  const commit = flushed(() => wn('commit', '.', '--force', '-m', 'import'));
  const gitCommit = flushed(() => shell('git add . && git commit -qm import'));
  const clone = flushed(() => wn('clone', '.', '../ours'));
  const gitClone = flushed(() => shell('git clone -q --no-local . ../theirs'));
  // A figure counts only if the work was done.
  shell('diff -rq -x .wn -x .git ../ours ../theirs >&2');
  const rows = [
    costRow(`first commit, ${files}`, commit, 'Git', gitCommit),
    costRow('their clone', clone, 'Git', gitClone),
  ];
  return { commit, clone, rows };
}

export function realImportRows(folder: string, count: number): Row[] {
  const desk = workspace(folder, (cwd) => copyRealTree(cwd, count));
  return commitAndClone(desk, `${count.toLocaleString('en')} source files`).rows;
}

export function taskImportRows(folder: string, count: number): Row[] {
  const desk = workspace(folder, (cwd) => writeTasks(cwd, count));
  return commitAndClone(desk, `${count.toLocaleString('en')} tasks`).rows;
}

/** Runs the commands that take long only once. */
export async function manyTasksRows(folder: string): Promise<Row[]> {
  const desk = workspace(folder, (cwd) => writeTasks(cwd, TASKS));
  const { wn, shell } = desk;
  const { commit, clone, rows } = commitAndClone(desk, '20,000 tasks');
  rows.push(listRow(desk), aloneRow('`wn fsck` of these, CPU', cost(wn('fsck'))));
  const reindex = wn('reindex');
  const waits = [await msToEnd(desk, reindex.wallMs / 3, 'reindex')];
  for (const share of INTERRUPTED_AT)
    waits.push(await msToEnd(desk, share * clone.wallMs, 'clone', '.', `../stopped-${share}`));
  for (const share of INTERRUPTED_AT) {
    shell(`mkdir ../old-${share} && mv .[gw]* ../old-${share}`);
    wn('init', '--no-recovery-key');
    waits.push(await msToEnd(desk, share * commit.wallMs, 'commit'));
  }
  return [
    ...rows,
    aloneRow('rebuild of their index, CPU', cost(reindex)),
    aloneRow('end after Ctrl-C, slowest of these', `${Math.max(...waits).toFixed(0)} ms`),
  ];
}
