/**
 * `npm run bench:import` measures imports and large files beside the last release and Git, in one
 * run. It builds that release unless `EARLIER_WN` names its `bin/wn.js`. Arguments select rows:
 * `npm run bench:import -- tree`.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { earlierProgram } from './earlierProgram.js';
import { medianSample, row, run, type Row, type Sample } from './measure.js';
import { measureSection } from './results.js';
import { copyRealTree } from './trees.js';

const ROOT = join(import.meta.dirname, '..');
const MB = 1_000_000;
const ROUNDS = Number(process.env['ROUNDS'] ?? 3);

/** A program that keeps versions. Each function gets the working directory. */
interface Tool {
  /** The folder of its repository. */
  readonly store: string;
  init(cwd: string): unknown;
  commit(cwd: string): Sample;
  clone(cwd: string, to: string): Sample;
}

function wnAt(program: string): Tool {
  const wn = (cwd: string, ...args: readonly string[]): Sample =>
    run([process.execPath, program, ...args], { cwd, env: { WN_HOME: `${cwd}-home` } });
  return {
    store: '.wn',
    init: (cwd) => wn(cwd, 'init', '--no-recovery-key'),
    commit: (cwd) => wn(cwd, 'commit', '--force', '-m', 'work'),
    clone: (cwd, to) => wn(cwd, 'clone', '.', to),
  };
}

const GIT_COMMIT = 'git -c user.name=bench -c user.email=bench@localhost -c gc.auto=0 commit';
const GIT: Tool = {
  store: '.git',
  init: (cwd) => run(['git', 'init', '-q', '.'], { cwd }),
  commit: (cwd) => run(['sh', '-c', `git add . && ${GIT_COMMIT} -qm work`], { cwd }),
  clone: (cwd, to) => run(['git', 'clone', '-q', '--no-local', '.', to], { cwd }),
};

/** In the order of a row's figures. */
const TOOLS = [wnAt(join(ROOT, 'bin/wn.js')), wnAt(earlierProgram()), GIT];

/** Gives each tool a new repository with the files that `fill` puts there. */
function desksIn(folder: string, fill: (cwd: string) => void) {
  return TOOLS.map((tool, at) => {
    const cwd = join(folder, `desk-${at}`);
    fs.mkdirSync(cwd);
    fill(cwd);
    tool.init(cwd);
    return { tool, cwd };
  });
}

function comparedRow(
  measure: string,
  figures: readonly number[],
  show: (n: number) => string,
): Row {
  const [ours = NaN, earlier = NaN, git = NaN] = figures;
  return row(
    measure,
    show(ours),
    `last release ${show(earlier)}; Git ${show(git)}`,
    ours / earlier,
  );
}

const cpuRow = (measure: string, samples: readonly Sample[]): Row =>
  comparedRow(
    `${measure}, CPU`,
    samples.map(({ cpuMs }) => cpuMs / 1000),
    (seconds) => `${seconds.toFixed(1)} s`,
  );

/** The tools take turns in each round. Returns the median of each. */
function medians(round: (number: number) => readonly Sample[]): Sample[] {
  const rounds = Array.from({ length: ROUNDS }, (_, number) => round(number));
  return TOOLS.map((_, at) => medianSample(rounds.map((samples) => samples[at]!)));
}

function treeRows(folder: string): Row[] {
  let bytes = 0;
  const desks = desksIn(folder, (cwd) => (bytes = copyRealTree(cwd)));
  const commits = desks.map(({ tool, cwd }) => tool.commit(cwd));
  const shares = desks.map(({ tool, cwd }) => {
    const used = execFileSync('du', ['-sk', tool.store], { cwd, encoding: 'utf8' });
    return (parseInt(used) * 1024) / bytes;
  });
  const clones = medians((number) =>
    desks.map(({ tool, cwd }) => tool.clone(cwd, `${cwd}-clone-${number}`)),
  );
  // A figure counts only if the work was done.
  for (const { tool, cwd } of desks.slice(0, 1))
    execFileSync('diff', ['-rq', '-x', tool.store, cwd, `${cwd}-clone-0`], { stdio: 'inherit' });
  return [
    cpuRow(`first commit of 5,800 real files (${Math.round(bytes / MB)} MB)`, commits),
    comparedRow('size of the repository after it', shares, (n) => `${n.toFixed(2)} × the files`),
    cpuRow('clone of these', clones),
  ];
}

function manyFilesRows(folder: string): Row[] {
  const commits = desksIn(folder, (cwd) => {
    for (let copy = 0; copy < 10; copy++) copyRealTree(join(cwd, `copy-${copy}`));
  }).map(({ tool, cwd }) => tool.commit(cwd));
  const megabytes = commits.map(({ rssMiB }) => (rssMiB * 2 ** 20) / MB);
  const measure = 'first commit of ten copies of these (58,000 files), memory';
  return [comparedRow(measure, megabytes, (n) => `${n.toFixed(0)} MB`)];
}

async function largeFileRows(folder: string): Promise<Row[]> {
  const desks = desksIn(folder, (cwd) => {
    for (let done = 0; done < 500; done += 50)
      fs.appendFileSync(join(cwd, 'film.bin'), randomBytes(50 * MB));
  });
  // A file that was written a moment ago is read again by the next commit, changed or not.
  await sleep(100);
  for (const { tool, cwd } of desks) tool.commit(cwd);
  const commits = medians((number) =>
    desks.map(({ tool, cwd }) => {
      const fd = fs.openSync(join(cwd, 'film.bin'), 'r+');
      fs.writeSync(fd, 'abc', (250 + number) * MB);
      fs.closeSync(fd);
      return tool.commit(cwd);
    }),
  );
  return [cpuRow('commit of 3 changed bytes in 500 MB', commits)];
}

await measureSection(
  'bench:import',
  `The ratio is to the last release. The clone and the changed bytes are medians of ${ROUNDS}, and the other rows single runs. Memory is the peak resident size. Git stores the ten copies of a file once.`,
  { tree: treeRows, many: manyFilesRows, large: largeFileRows },
);
