/**
 * `npm test` prepares the clone and runs mocha. It ends with the slowest files, each skipped test
 * with its reason, the command that repeats the failed files, and a line with the counts.
 *
 *   --long      runs the long tier instead of the fast one; `tiers.mjs` says which files each has
 *               with --scenarios, --simulated or --unsimulated, only those parts of the long tier
 *   --system    runs `test/system` instead
 *   --gate      runs only the files of the gate, with the slow files of what has changed
 *   --patient   lifts the time-outs, for simulated tests that only get idle time
 *   --no-skips  counts a skipped test as failed, unless it only lacks reference data
 *   --times     lists the time of every file
 *
 * Other arguments go to mocha: `npm test -- test/crdt -g canonical`.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statfsSync,
  statSync,
} from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { updateCpuSeconds } from './cpuSeconds.mjs';
import { setUp } from './setup.mjs';
import { filesOf, gateOf, longestFirst, testFilesIn, TIERS } from './tiers.mjs';

const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..');
const FILES_SHOWN = 10;
const TEMPORARY_BYTES_MIN = 2 * 2 ** 30;

const WORKERS_MAX = 8;

/** The same text as in `test/support/skip.ts`. */
const NO_REFERENCE_DATA = 'no reference data beside this checkout';

/**
 * The folder for temporary files: one in memory if the machine has it and `TMPDIR` is unset. Every
 * commit waits for `fsync`, which takes no time there. Containers often have a small `/dev/shm`, or
 * one in which no program may run.
 */
function fastTemporaryFolder() {
  if (process.env.TMPDIR !== undefined || !existsSync('/proc/mounts')) return tmpdir();
  const mounts = readFileSync('/proc/mounts', 'utf8').match(/^\S+ \/dev\/shm .*/gm) ?? [];
  if (!/ tmpfs rw(?!.*noexec)/.test(mounts.at(-1) ?? '')) return tmpdir();
  const { bavail, bsize } = statfsSync('/dev/shm');
  return bavail * bsize >= TEMPORARY_BYTES_MIN ? '/dev/shm' : tmpdir();
}

async function compileSources() {
  // It needs the installed packages.
  const { compileAhead } = await import('./typescriptHooks.mjs');
  const { sourceForTests } = await import('../test/support/typescript.mjs');
  const names = readdirSync(join(ROOT, 'src'), { recursive: true });
  const files = names.filter((name) => name.endsWith('.ts'));
  await compileAhead(
    files.map((name) => join(ROOT, 'src', name)),
    sourceForTests,
  );
}

/** Returns the exit status. */
function runMocha(args, tally, env) {
  const mocha = join(ROOT, 'node_modules/mocha/bin/mocha.js');
  const reporter = ['--reporter', join(ROOT, 'scripts/reporter.cjs'), '-O', `tally=${tally}`];
  // With `--parallel` and one job, mocha loads the files by `require()`, which can't read TypeScript.
  const parallel = args[args.indexOf('--jobs') + 1] === '1' ? [] : ['--parallel'];
  const line = [mocha, ...reporter, ...parallel, ...args];
  return spawnSync(process.execPath, line, { cwd: ROOT, env, stdio: 'inherit' }).status ?? 1;
}

/** Returns the number of failures. */
function printSummary({ passes, failures, failedFiles, skipped, files }, { slowest, maySkip }) {
  console.log('slowest files:');
  for (const { file, ms } of files.sort((a, b) => b.ms - a.ms).slice(0, slowest)) {
    console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`);
  }
  const isAllowed = (title) => maySkip || title.includes(NO_REFERENCE_DATA);
  for (const { title } of skipped) {
    console.log(`${isAllowed(title) ? 'skipped' : 'failed, because it was skipped'}: ${title}`);
  }
  const forbidden = skipped.filter(({ title }) => !isAllowed(title));
  const again = [...new Set([...failedFiles, ...forbidden.map(({ file }) => file)])].sort();
  if (again.length > 0) console.log(`To repeat the failed files: npm test -- ${again.join(' ')}`);
  const failed = failures + forbidden.length;
  console.log(`${passes} passed, ${failed} failed`);
  return failed;
}

const args = process.argv.slice(2);

/** Removes one of our own flags from `args`, and returns whether it was there. */
function takeFlag(name) {
  return args.includes(name) && args.splice(args.indexOf(name), 1).length > 0;
}

/** Removes the files and folders from `args`. Returns their test files, or else those of `parts`. */
function takeFiles(parts) {
  const isFolder = (arg) => statSync(arg, { throwIfNoEntry: false })?.isDirectory() === true;
  const isPath = (arg, at) =>
    arg.endsWith('.ts') || (isFolder(arg) && !/^(-g|-f|--f?grep)$/.test(args[at - 1] ?? ''));
  const paths = args.filter(isPath);
  paths.forEach(takeFlag);
  if (paths.length === 0) return filesOf(parts);
  return paths.flatMap((path) => (isFolder(path) ? testFilesIn(path) : path));
}

const tier = TIERS[['long', 'system'].filter((name) => takeFlag(`--${name}`))[0] ?? 'fast'];
const parts = tier.parts.filter((name) => takeFlag(`--${name}`));
const named = takeFiles(parts.length > 0 ? parts : tier.parts);
const files = longestFirst(takeFlag('--gate') ? gateOf(named) : named);
if (takeFlag('--patient')) args.push('--require', join(ROOT, 'test/support/patient.cjs'));
const workers = Math.min(availableParallelism() + tier.moreWorkers, WORKERS_MAX);
if (!args.includes('--jobs')) args.push('--jobs', `${workers}`);
const options = {
  maySkip: !takeFlag('--no-skips'),
  slowest: takeFlag('--times') ? Infinity : FILES_SHOWN,
};
setUp();
await compileSources();
// All temporary files go here, so that nothing stays behind after a test that failed.
// Its real path, because macOS reaches it through a link, and Windows may abbreviate it.
const folder = realpathSync.native(mkdtempSync(join(fastTemporaryFolder(), 'wn-')));
chmodSync(folder, 0o1777); // some tests run the program as another user
// With extra certificates, every Node process takes twice as long to start. No test needs them.
const env = { ...process.env, TMPDIR: folder, TEMP: folder, NODE_EXTRA_CA_CERTS: undefined };
// Without keys, wn asks the AWS command line, which would try a cloud's metadata address.
env.AWS_EC2_METADATA_DISABLED = 'true';
const tally = join(folder, 'tally');
const updatesTimes = process.env.UPDATE_TIMES === '1';
if (updatesTimes) {
  env.CPU_SECONDS_FILE = join(folder, 'cpu');
  args.push('--require', join(ROOT, 'test/support/recordCpu.cjs'));
}
const status = runMocha([...args, ...files], tally, env);
if (updatesTimes) updateCpuSeconds(env.CPU_SECONDS_FILE);
// Mocha writes no results if it can't start.
const failed = existsSync(tally)
  ? printSummary(JSON.parse(readFileSync(tally, 'utf8')), options)
  : 1;
rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
process.exitCode = status === 0 && failed === 0 ? 0 : 1;
