/** Which tier runs which test files. It goes by their CPU times (`cpuSeconds.mjs`). */
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join, sep } from 'node:path';

import { readCpuSeconds } from './cpuSeconds.mjs';

const ROOT = join(import.meta.dirname, '..');
const SECONDS = readCpuSeconds();

/** Keeps the fast tier within four minutes on two slow cores, with the installation and the build. */
const FAST_SECONDS_MAX = 1;
/** The main uses and the project's own rules are in the fast tier, whatever they cost. */
const ALWAYS_FAST = [
  /^test\/(mainJob|tidy|pages|safety\/patterns)\.test/,
  /^test\/smoke\/(firstMinutes|everyday|ctrlC)\.test/,
  /^test\/scenarios\/(remotes|tasks|typing)\//,
];

/**
 * A tier has `moreWorkers` than there are cores, because tests also wait: system tests for leases and
 * elections in real time. The long tier has three parts. All time is virtual in the first two, so they
 * pass at any speed.
 */
export const TIERS = {
  fast: { parts: ['fast'], moreWorkers: 0 },
  long: { parts: ['scenarios', 'simulated', 'unsimulated'], moreWorkers: 1 },
  system: { parts: ['system'], moreWorkers: 2 },
};

/** A new file has no time yet, and so begins in the fast tier. */
function secondsOf(path) {
  return SECONDS.get(path) ?? 0;
}

function partOf(path) {
  if (path.startsWith('test/system/')) return 'system';
  if (secondsOf(path) <= FAST_SECONDS_MAX || ALWAYS_FAST.some((each) => each.test(path)))
    return 'fast';
  if (path.startsWith('test/scenarios/')) return 'scenarios';
  return /^test\/(world|model|simulation)\//.test(path) ? 'simulated' : 'unsimulated';
}

export function testFilesIn(folder) {
  return readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith('.test.ts'))
    .map((name) => join(folder, name).replaceAll(sep, '/'));
}

/** The paths are relative to the checkout. */
export function filesOf(parts) {
  const rootLength = ROOT.length + 1;
  return testFilesIn(join(ROOT, 'test'))
    .map((file) => file.slice(rootLength))
    .filter((path) => parts.includes(partOf(path)));
}

/** In this order, no core is idle at the end. */
export function longestFirst(files) {
  return files.toSorted((a, b) => secondsOf(b) - secondsOf(a) || (a < b ? -1 : 1));
}

/** One of each `count` files that cost about the same, so that each seed takes about the same time. */
export function sampleOf(files, count, seed) {
  const chosenOf = (group) =>
    createHash('sha256').update(`${seed} ${group}`).digest().readUInt32BE() % count;
  return longestFirst(files).filter((_, at) => at % count === chosenOf(Math.floor(at / count)));
}
