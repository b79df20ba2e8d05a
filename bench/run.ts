/**
 * Benchmarks against peers, alternating in one run, with medians of at least five. Arguments select
 * rows: `npm run bench -- batch size`. Skips missing peers with a message.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { historyRows } from './history.js';
import { flatRows, textRows } from './inprocess.js';
import { median, row, run, type Row } from './measure.js';
import { exitIfMissing } from './needs.js';
import { writeSection } from './results.js';

exitIfMissing();

const ROOT = join(import.meta.dirname, '..');
const WN = join(ROOT, 'bin/wn.js');
const top = mkdtempSync(join(tmpdir(), 'wn-bench-'));
const env = { WN_HOME: join(top, 'home'), NO_COLOR: '1' };
const RUNS = 5;

function wn(cwd: string, ...args: readonly string[]): readonly string[] {
  mkdirSync(cwd, { recursive: true });
  return [process.execPath, WN, ...args];
}

function repository(name: string): string {
  const folder = join(top, name);
  mkdirSync(folder, { recursive: true });
  run(wn(folder, 'init', '--no-recovery-key'), { cwd: folder, env });
  return folder;
}

function git(cwd: string, ...args: readonly string[]): string {
  const who = ['-c', 'user.name=bench', '-c', 'user.email=bench@localhost', '-c', 'gc.auto=0'];
  return execFileSync('git', [...who, ...args], { cwd, encoding: 'utf8', maxBuffer: 1 << 30 });
}

const GIT_AS_DURABLE = ['-c', 'core.fsync=all', '-c', 'core.fsyncMethod=fsync'];

/**
 * Compares with Git's defaults, which don't sync commits to disk, and with Git settings that do.
 */
function batchRows(): Row[] {
  const lines = 50_000;
  const folder = repository('batch');
  writeFileSync(join(folder, 'a.md'), '# A\n');
  run(wn(folder, 'commit', '-m', 'a'), { cwd: folder, env });
  const gitFolder = join(top, 'batch-git');
  mkdirSync(gitFolder);
  git(gitFolder, 'init', '-q', '.');
  writeFileSync(join(gitFolder, 'a'), 'a\n');
  git(gitFolder, 'add', 'a');
  git(gitFolder, 'commit', '-qm', 'a');
  let n = 0;
  const input = (): string => Array.from({ length: lines }, () => `set a.md n=${n++}\n`).join('');
  const batch = (): number =>
    (lines * 1000) / run(wn(folder, 'batch'), { cwd: folder, env, input: input() }).wallMs;
  const peers: readonly (readonly [peer: string, perSecond: () => number])[] = [
    ['loop of `git commit`', () => gitLoop(gitFolder, [], n++)],
    ['loop of `git commit`, synced', () => gitLoop(gitFolder, GIT_AS_DURABLE, n++)],
    ['`git fast-import`', () => gitImport(lines)],
  ];
  const rounds = Array.from({ length: RUNS }, () => ({
    ours: batch(),
    theirs: peers.map(([, perSecond]) => perSecond()),
  }));
  const ours = median(rounds.map((round) => round.ours));
  return peers.map(([peer], at) => {
    const theirs = median(rounds.map((round) => round.theirs[at]!));
    const measure = at === 0 ? '`wn batch`, durable commits a second' : 'the same';
    return row(
      measure,
      at === 0 ? ours.toFixed(0) : '',
      `${peer} ${theirs.toFixed(0)}`,
      ours / theirs,
    );
  });
}

/** Commits per second into a new repository. Each commit changes one field. */
function gitImport(count: number): number {
  const folder = mkdtempSync(join(top, 'import-'));
  git(folder, 'init', '-q', '.');
  const { wallMs } = run(['git', 'fast-import', '--quiet'], { cwd: folder, input: fields(count) });
  return (count * 1000) / wallMs;
}

/** Input for `git fast-import`: commits that each set one field of a file. */
function fields(count: number): string {
  return Array.from({ length: count }, (_, at) => {
    const content = `---\nn: ${at}\n---\n# A\n`;
    const message = `change ${at}`;
    return `commit refs/heads/main\ncommitter b <b@b> ${1_700_000_000 + at} +0000\ndata ${message.length}\n${message}\nM 644 inline a.md\ndata ${content.length}\n${content}\n`;
  }).join('');
}

/** Commits per second. */
function gitLoop(folder: string, settings: readonly string[], salt: number): number {
  const loop = 100;
  const line = ['git', ...settings, 'commit', '-qam', 'c'].join(' ');
  const script = `for i in $(seq ${loop}); do echo $i-${salt} > a; ${line}; done`;
  const who = {
    GIT_AUTHOR_NAME: 'b',
    GIT_AUTHOR_EMAIL: 'b',
    GIT_COMMITTER_NAME: 'b',
    GIT_COMMITTER_EMAIL: 'b',
  };
  return (loop * 1000) / run(['sh', '-c', script], { cwd: folder, env: who }).wallMs;
}

function sizeRow(): Row {
  const count = 10_000;
  const folder = repository('size');
  writeFileSync(join(folder, 'a.md'), '# A\n');
  run(wn(folder, 'commit', '-m', 'a'), { cwd: folder, env });
  const input = Array.from(
    { length: count },
    (_, at) => `set a.md n=${at} -m "change ${at}"\n`,
  ).join('');
  run(wn(folder, 'batch'), { cwd: folder, env, input });
  run(wn(folder, 'gc'), { cwd: folder, env });
  const ours = bytesBelow(join(folder, '.wn'));
  const gitFolder = join(top, 'size-git');
  mkdirSync(gitFolder);
  git(gitFolder, 'init', '-q', '.');
  execFileSync('git', ['fast-import', '--quiet'], { cwd: gitFolder, input: fields(count) });
  git(gitFolder, 'repack', '-qad');
  const theirs = bytesBelow(join(gitFolder, '.git/objects'));
  const kb = (bytes: number): string => `${Math.round(bytes / 1000)} kB`;
  return row(
    'store of 10,000 one-field commits, with the index and its copy, after gc',
    kb(ours),
    `packed Git ${kb(theirs)}`,
    ours / theirs,
  );
}

function bytesBelow(folder: string): number {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .reduce((sum, entry) => sum + statSync(join(entry.parentPath, entry.name)).blocks * 512, 0);
}

const ROWS: Record<string, () => Row[] | Promise<Row[]>> = {
  batch: batchRows,
  size: () => [sizeRow()],
  text: () => textRows(join(top, 'text'), ROOT),
  history: () => historyRows(join(top, 'history')),
  flat: () =>
    flatRows(
      join(top, 'flat'),
      (folder, args) => run(wn(folder, ...args), { cwd: folder, env }),
      env,
    ),
};

const chosen = process.argv.slice(2).filter((name) => name in ROWS);
const rows: Row[] = [];
try {
  for (const [name, measure] of Object.entries(ROWS)) {
    if (chosen.length > 0 && !chosen.includes(name)) continue;
    for (const each of await measure()) {
      rows.push(each);
      console.log(`${each.measure}: ${each.ours}; ${each.peer}; ${each.ratio}`);
    }
  }
} finally {
  rmSync(top, { recursive: true, force: true });
}
if (chosen.length === 0) {
  writeSection(
    'bench',
    `Medians of ${RUNS} or more, interleaved with the peer in one run; whole\nprocesses, unless the measure says otherwise.`,
    rows,
  );
}
