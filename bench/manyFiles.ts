/** Workspaces with many files: the first commit, a clone, a search, the status, and Ctrl-C. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianSample, paired, row, run, type Row, type Sample } from './measure.js';

const WN = [process.execPath, join(import.meta.dirname, '../bin/wn.js')] as const;
const GIT = 'git -c user.name=bench -c user.email=bench@localhost -c gc.auto=0';
const TASKS = 20_000;
/** Shares of a command's time: one in its first phase, and one in a later phase. */
const INTERRUPTED_AT = [0.2, 0.55];
const BODY = 'Plan the review of the budget with the client.\n'.repeat(17);

/** A workspace that is also a Git repository. Neither has a commit of the files yet. */
function workspace(folder: string, files: Iterable<readonly [path: string, text: string]>) {
  const cwd = join(folder, 'desk');
  const env = { WN_HOME: join(folder, 'home') };
  for (const [path, text] of files) {
    mkdirSync(join(cwd, path, '..'), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }
  const wn = (...args: readonly string[]): Sample => run([...WN, ...args], { cwd, env });
  const shell = (line: string): Sample => run(['sh', '-c', line], { cwd });
  wn('init', '--no-recovery-key');
  shell('git init -q . && echo .wn > .git/info/exclude');
  return { cwd, env, wn, shell };
}

/** One task in ten is open. */
function* tasks(): Iterable<readonly [string, string]> {
  for (let at = 0; at < TASKS; at++) {
    const fields = `status: ${at % 10 === 0 ? 'todo' : 'done'}\nowner: u${at % 9}\nlabels: [l${at % 7}]`;
    yield [`tasks/${at}.md`, `---\n${fields}\n---\n# Task ${at}\n\n${BODY}`];
  }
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
function commitAndClone({ wn, shell }: ReturnType<typeof workspace>) {
  const commit = wn('commit', '-m', 'import');
  const clone = wn('clone', '.', '../ours');
  const rows = [
    costRow(
      'first commit of 20,000 tasks (17 MB)',
      commit,
      'Git',
      shell(`git add . && ${GIT} commit -qm import`),
    ),
    costRow('clone of these', clone, 'Git', shell('git clone -q --no-local . ../theirs')),
  ];
  return { commit, clone, rows };
}

export function firstCommitRows(folder: string): Row[] {
  return commitAndClone(workspace(folder, tasks())).rows;
}

/** Runs the commands that take long only once. */
export async function manyTasksRows(folder: string): Promise<Row[]> {
  const desk = workspace(folder, tasks());
  const { wn, shell } = desk;
  const { commit, clone, rows } = commitAndClone(desk);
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

function* smallFiles(): Iterable<readonly [string, string]> {
  for (let at = 0; at < 100_000; at++)
    yield [`d${Math.floor(at / 200)}/f${at}.txt`, `file ${at}\n`];
}

export function manyFilesStatusRows(folder: string): Row[] {
  const { wn, shell } = workspace(folder, smallFiles());
  wn('commit', '-m', 'all');
  shell(`git add . && ${GIT} commit -qm all && git status`);
  const { a, b, ratio } = paired(
    9,
    () => wn('status').wallMs,
    () => shell('exec git status').wallMs,
  );
  return [
    row('`status`, 100,000 clean files', `${a.toFixed(0)} ms`, `Git ${b.toFixed(0)} ms`, ratio),
  ];
}
