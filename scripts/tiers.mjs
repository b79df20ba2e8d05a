/**
 * Which tier runs which test files, and which files are in the gate: the set that every change must
 * pass. Both go by the files' CPU times (`cpuSeconds.mjs`). As a program, this file prints which slow
 * files the gate adds for the present change.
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
    'repo/chains',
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
    'world/lostCommit',
    'world/members/moreRights',
    'world/runner/routes',
  ],
  'the faults with an upgrade step in the changelog': [
    'commands/discardedDrafts',
    'commands/innerRepositories',
    'commands/oddDisks',
    'commands/outsideCommit',
    'commands/strongtext',
    'commands/typedHandles',
    'commands/typedTimes',
    'crdt/merge/places',
    'crdt/text/olderMerges',
    'doors/exchanges',
    'doors/secrets',
    'node/keyScripts',
    'system/node/confinedSockets',
    'system/schedule/ownKey',
    'tree/copiedIn',
    'tree/write/closedModes',
    'tree/write/renames',
    'world/anchors/ownership',
    'world/anchors/removalByAdmin',
    'world/delivery/rollbackState',
    'world/delivery/serverList.property',
    'world/linksStayInside',
    'world/purge/ignored',
    'world/purge/unsent',
  ],
})
  .flat()
  .map((name) => `test/${name}${name.endsWith('/') ? '' : '.test.ts'}`);

/** The CPU time that a change may add to the gate, which must still end within 20 minutes. */
export const ADDED_SECONDS_MAX = 240;

/**
 * The slow tests of each folder in `src` and in `src/app`. A name stands for a folder of `test`, or
 * with a star for the files there that begin like it.
 */
export const SLOW_TESTS = {
  'app/anchors': 'world/anchors world/group world/anchorsFollow* system/product/anchor*',
  'app/claims': 'world/lock* world/entryWait* strong model system/product/claimed*',
  'app/conflicts': 'strong doors commands/conflicts* commands/lateWork* tree/openconflict*',
  'app/copies': 'world/copies world/folders world/room system/copies smoke',
  'app/delivery': 'world/delivery workspace system/deploy',
  'app/deploy': 'world/delivery system/deploy system/product/cancelledJob*',
  'app/doctor': 'findings commands/doctor* commands/advice* world/anchors system/runbooks*',
  'app/findings': 'findings doors schedule live commands/advice*',
  'app/git': 'system/git refusals/git* system/product/importgit* system/product/gitbranch*',
  'app/group': 'world/group strong model world/storageDecides* commands/strong*',
  'app/history': 'history world/history commands/undo* commands/restore* commands/readable*',
  'app/live': 'live world/up strong/automation* system/product/follow* system/product/up*',
  'app/members': 'world/members commands/membership* commands/founder*',
  'app/pairing': 'world/members system/product/pair*',
  'app/purge': 'world/purge system/product/purge*',
  'app/remotes': 'world/remotes world/roundTrips* commands/remotes* commands/storage* refusals',
  'app/results': 'cli doors commands/advice*',
  'app/rights': 'rights world/rights commands/rights* commands/revoke* commands/grant*',
  'app/runner': 'world/runner world/runners* system/pipeline*',
  'app/runnerHost': 'world/runner world/runners* system/pipeline*',
  'app/schedule': 'schedule refusals/schedule* strong/automation* system/schedule',
  'app/servers': 'world/anchors world/room system/refusals system/attack',
  'app/stats': 'world/workspace world/upkeep*',
  'app/strong': 'strong commands/strong* world/group system/product/strong*',
  'app/sync': 'sync schedule workspace world/remotes world/dryRun* smoke/syncCost*',
  'app/tasks': 'commands/tasks* commands/ready* system/product/agentsInGit*',
  'app/trouble': 'findings live schedule world/room',
  'app/up': 'up live world/up system/product/up*',
  'app/warm': 'system/warm',
  'app/workspace': 'workspace world/workspace doors commands',
  board: 'board system/board refusals/board* world/anchors/board*',
  caps: 'rights world/rights world/members system/attack',
  cli: 'cli doors smoke world/helpTopics*',
  client: 'system/warm',
  commands: 'commands cli doors',
  consensus: 'consensus conform model world/group strong',
  core: 'crdt repo tree sync commands simulation',
  crdt: 'crdt simulation tree/mergeForms* tree/reformatted* commands/oldMerges*',
  jobs: 'jobs world/dispatch* world/jobRecords* refusals/jobs* system/product/job* system/product/scripts*',
  library: 'doors smoke/library*',
  main: 'cli smoke',
  mcp: 'doors system/product/mcp*',
  node: 'node system/node system/refusals world/folders',
  repo: 'repo simulation world/healing* world/indexDamage* world/startingPoints* world/purge',
  standalone: 'smoke/standalone*',
  sync: 'sync world/remotes world/largeTransfers* world/together system/attack',
  tree: 'tree strong history world/folders world/moves* world/together',
};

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

/** The files of a row of `SLOW_TESTS`, or of one name in it. */
export function filesNamedBy(row, files) {
  const starts = row
    .split(' ')
    .map((name) => `test/${name.endsWith('*') ? name.slice(0, -1) : `${name}/`}`);
  return files.filter((path) => starts.some((start) => path.startsWith(start)));
}

/**
 * The paths that have changed since the revision in `SINCE`, or else since `origin/main`, committed or
 * not. In a checkout without that branch, only the uncommitted changes are known.
 */
export function changedPaths(root = ROOT, since = process.env.SINCE) {
  const pathsOf = (...args) => {
    const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
    return status === 0 ? stdout.split('\0').filter((path) => path !== '') : null;
  };
  const diff = (base) => pathsOf('diff', '--name-only', '--no-renames', '-z', '--merge-base', base);
  const tracked = since ? diff(since) : (diff('origin/main') ?? diff('HEAD') ?? []);
  if (tracked === null) throw new Error(`SINCE names no revision of this checkout: ${since}`);
  return [...tracked, ...(pathsOf('ls-files', '--others', '--exclude-standard', '-z') ?? [])];
}

/**
 * The slow files of a change: those that the gate adds, and those that don't fit. Changed test files
 * come first, and then the cheapest.
 */
export function slowFilesOf(changed) {
  const slow = filesOf(Object.values(TIERS).flatMap(({ parts }) => parts)).filter(
    (path) => !isInGate(path),
  );
  const ofFolders = Object.entries(SLOW_TESTS)
    .filter(([folder]) => changed.some((path) => path.startsWith(`src/${folder}/`)))
    .flatMap(([, row]) => filesNamedBy(row, slow));
  const wanted = [slow.filter((path) => changed.includes(path)), ofFolders].flatMap((files) =>
    longestFirst(files).reverse(),
  );
  const added = [];
  const leftOut = [];
  let seconds = 0;
  for (const path of new Set(wanted)) {
    const fits = seconds + secondsOf(path) <= ADDED_SECONDS_MAX;
    (fits ? added : leftOut).push(path);
    if (fits) seconds += secondsOf(path);
  }
  return { added: added.sort(), leftOut: leftOut.sort() };
}

/** The gate's part of the files, with the slow files of the change. */
export function gateOf(files, changed = changedPaths()) {
  const { added } = slowFilesOf(changed);
  return files.filter((path) => isInGate(path) || added.includes(path));
}

if (process.argv[1] === import.meta.filename) {
  const { added, leftOut } = slowFilesOf(changedPaths());
  if (added.length > 0) console.log(`Added for this change: ${added.join(' ')}`);
  if (leftOut.length > 0)
    console.log(`Too slow for the gate, so run them yourself: npm test -- ${leftOut.join(' ')}`);
}
