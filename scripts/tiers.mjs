/**
 * Which tier runs which test files, and which files are in the gate: the set that every change must
 * pass. Both go by the files' CPU times (`cpuSeconds.mjs`).
 */
import { spawnSync } from 'node:child_process';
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
 * These files and folders are in the gate, whatever they cost. The gate must end within 20 minutes on
 * two slow cores. If only `.ci/run --full` finds a fault, write a cheap test for that fault, or else
 * add its file here.
 */
export const ALWAYS_IN_GATE = Object.values({
  'the scenarios, earlier formats, and the simulation’s judge': [
    'scenarios/',
    'abi/abi',
    'world/plantedCommitBugs',
  ],
  'the safety checks': [
    'caps/attenuate',
    'consensus/strong/ledger',
    'consensus/strong/roster',
    'node/secureSsh',
    'repo/healing',
    'repo/log/store',
    'repo/revocations',
    'tree/largeFiles',
    'tree/newCopy',
    'world/anchors/gates',
    'world/anchors/secondAddress',
    'world/group/restoredAnchor',
    'world/group/voidDecisions',
    'world/lockQueue',
    'world/members/moreRights',
    'world/runner/routes',
  ],
  'the corrections at the top of the changelog': [
    'commands/innerRepositories',
    'commands/oddDisks',
    'commands/outsideCommit',
    'commands/strongtext',
    'commands/typedHandles',
    'crdt/merge/places',
    'crdt/text/olderMerges',
    'doors/exchanges',
    'node/keyScripts',
    'system/releaseRecipe',
    'system/schedule/ownKey',
    'tree/copiedIn',
    'tree/write/renames',
    'world/delivery/rollbackState',
    'world/delivery/serverList.property',
  ],
})
  .flat()
  .map((name) => `test/${name}${name.endsWith('/') ? '' : '.test.ts'}`);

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
export function secondsOf(path) {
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

export function isInGate(path) {
  const isCheap = partOf(path) === 'fast' || secondsOf(path) <= FAST_SECONDS_MAX;
  return isCheap || ALWAYS_IN_GATE.some((start) => path.startsWith(start));
}

/** The paths that differ from `origin/main`, committed or not. Empty in a checkout without that branch. */
export function changedPaths(root = ROOT) {
  const args = ['diff', '--name-only', '-z', '--merge-base', 'origin/main'];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.split('\0').filter((path) => path !== '') : [];
}

/** The gate's part of the files, and those that the change touches. */
export function gateOf(files, changed = changedPaths()) {
  return files.filter((path) => isInGate(path) || changed.includes(path));
}
