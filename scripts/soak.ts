/**
 * Long runs of tests that CI only runs briefly: `npm run soak -- converge --n 10000 --seed 1`. Each
 * run depends only on its seed. For a failed run, it prints the seed that repeats it, and continues
 * with the next one. `soakPlan.ts` says what starts each soak.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { replayRandomHistory, searchDeeper } from '../test/model/soak.js';
import { findRemovedCheck, SAFETY_CHECKS } from '../test/safety/checks.js';
import { runHistory } from '../test/simulation/converge.js';
import { runCrashes } from '../test/simulation/crash.js';
import { runDeps } from '../test/simulation/deps.js';
import { runRevoking } from '../test/simulation/revoking.js';
import { runShrinking } from '../test/simulation/shrink.js';
import { runStorage } from '../test/simulation/storage.js';
import { runStrong } from '../test/simulation/strong.js';
import { runVerdicts } from '../test/simulation/verdicts.js';
import { runHundred, runTen } from '../test/system/soak/anchor.js';
import { runAnchorKills } from '../test/system/soak/anchorkill.js';
import { runBadLink } from '../test/system/soak/badLink.js';
import { runBehindRelay } from '../test/system/soak/behindrelay.js';
import { runCtrlC } from '../test/system/soak/ctrlC.js';
import { DAMAGE_PARTS, runDamagePart } from '../test/system/soak/damage.js';
import { runDatabases } from '../test/system/soak/databases.js';
import { runOnKubernetes } from '../test/system/soak/deploy/kubernetes.js';
import { runInMicroVm } from '../test/system/soak/deploy/microVm.js';
import { runNixPackage } from '../test/system/soak/deploy/nix.js';
import { runOnSlurm } from '../test/system/soak/deploy/slurm.js';
import { runUnderSystemd } from '../test/system/soak/deploy/systemd.js';
import { runEditors } from '../test/system/soak/editors.js';
import { AFTER_LAST_PUSH_MS } from '../test/system/soak/followers.js';
import { runClaims } from '../test/system/soak/claims.js';
import { runFleet } from '../test/system/soak/fleet.js';
import { HOST_COUNT, runOnHost } from '../test/system/soak/hosts.js';
import { runJobs } from '../test/system/soak/jobs.js';
import { runKills } from '../test/system/soak/kill.js';
import { runStorageLock } from '../test/system/soak/storageLock.js';
import { runLockedCounter } from '../test/system/soak/lockedCounter.js';
import { runRelayKills, runTenRelayed } from '../test/system/soak/relay.js';
import { olderReleases, lastRelease, lastReleaseBriefly } from '../test/system/soak/release/run.js';
import { runRolling } from '../test/system/soak/rolling.js';
import { runRunnersAtOnce, runRunnersOnGit, SERVICES } from '../test/system/soak/runners.js';
import { ALL_ROWS as ROUTER_ROWS, runRouters } from '../test/system/soak/routers.js';
import { runScriptKills } from '../test/system/soak/scripts.js';
import { runStrongProcs } from '../test/system/soak/strongprocs.js';
import { runTicketJobs } from '../test/system/soak/ticketJobs.js';
import { runWasiTestsuite } from '../test/system/soak/wasiTestsuite.js';
import { runUnderWine } from '../test/system/soak/wine.js';
import { purgeBetweenFolders, purgeEverywhere } from '../test/system/support/purgeEverywhere.js';
import { discard, scratch } from '../test/support/device.js';
import { buildRelease, FIRST_RELEASE, RELEASE_BEFORE_PURGE } from '../test/support/release.js';
import { withThresholds } from '../test/support/thresholds.js';
import { runPurgeKill } from '../test/world/purge/kills.js';
import { runFleetFaults } from '../test/world/simulation/fleetFaults.js';
import {
  COMMON_FAULTS,
  findFault,
  OPERATOR_FAULTS,
  RARE_FAULTS,
} from '../test/world/simulation/plantedFaults.js';
import {
  findRetentionFault,
  RETENTION_FAULTS,
} from '../test/world/simulation/retention/plantedFaults.js';
import {
  findRecoveryFault,
  RECOVERY_FAULTS,
} from '../test/world/simulation/recovery/plantedFaults.js';
import { runRecovery } from '../test/world/simulation/recovery/run.js';
import { runRetention } from '../test/world/simulation/retention/run.js';
import {
  damagedShapeOf,
  operatedShapeOf,
  runApplication,
  shapeOf,
  upgradedShapeOf,
} from '../test/world/simulation/run.js';
import { findStaffFault, STAFF_FAULTS } from '../test/world/simulation/staff/plantedFaults.js';
import { countsText, runStaff } from '../test/world/simulation/staff/run.js';
import { runAccidents } from '../test/world/folders/accidents.js';
import { runSizes } from '../test/world/folders/sizes.js';
import { findUndoneRepair, UNDONE_REPAIRS } from '../test/world/together/plantedFaults.js';
import { runTogether } from '../test/world/together/run.js';

/** Stops after this many failures. */
const FAILURES_MAX = 20;
const PROGRESS_EVERY_MS = 10_000;
/** The simulations that draw small thresholds from each seed. */
const VARIED =
  /^(application.*|accidents.*|sizes|together|converge|moves|verdicts|deps|revoking|strong|storage|crash)$/;

interface Soak {
  readonly what: string;
  readonly n: number;
  /** Throws if a property doesn't hold. May return a text about the runs so far. */
  readonly run: (seed: number, steps: number) => Promise<unknown>;
  readonly end?: () => void | Promise<void>;
}

// Turns `assertMeasured` on, here and in the tests that this script starts.
process.env['MEASURED'] = '1';

/** Runs `scripts/test.mjs` with more variables, and throws if a test fails. */
async function runTests(args: readonly string[], env: Record<string, string>): Promise<void> {
  const options = { env: { ...process.env, ...env }, stdio: 'inherit' } as const;
  const { status } = spawnSync(process.execPath, ['scripts/test.mjs', ...args], options);
  if (status !== 0) throw new Error('a test failed');
}

function measuredTests(): string[] {
  const search = ['grep', '-l', 'support/measured', '--', 'test/*.test.ts'];
  return execFileSync('git', search, { encoding: 'utf8' }).trimEnd().split('\n');
}

const PLANTED = Object.entries({ ...COMMON_FAULTS, ...RARE_FAULTS, ...OPERATOR_FAULTS });
const UNDONE = Object.entries(UNDONE_REPAIRS);
const PLANTED_IN_STAFF = Object.entries(STAFF_FAULTS);
const PLANTED_IN_RECOVERY = Object.entries(RECOVERY_FAULTS);
const recoverySteps = new Map<string, number>();
const PLANTED_IN_RETENTION = Object.entries(RETENTION_FAULTS);
const retentionSteps = new Map<string, number>();
const staffSteps = new Map<string, number>();
let timesAllOk = 0;
const kills = runKills();
const ctrlC = runCtrlC();
const claims = runClaims();
const jobs = runJobs({ seconds: 60, perSecond: 5 });
const fleet = runFleet({ seconds: 60, perSecond: 1, kills: 17 });
const scriptKills = runScriptKills();
const strongProcs = runStrongProcs({ clients: 8, seconds: 60 });

const SOAKS: Readonly<Record<string, Soak>> = {
  seeds: {
    what: 'runs of the fast and the long tier, each with another seed for all property tests and simulations',
    n: 10,
    run: async (seed) => {
      for (const tier of [[], ['--long']])
        await runTests(tier, { SEED: `${seed}`, ALL_ROUNDS: '1', MEASURED: '' });
    },
  },
  system: {
    what: 'runs of the system tier with all rounds, scenarios, smoke tests and common planted bugs',
    n: 1,
    run: () => runTests(['--system'], { ALL_ROUNDS: '1', MEASURED: '' }),
  },
  processes: {
    what: 'runs of the system tier in which every command is a process of the built wn',
    n: 1,
    run: () => runTests(['--system'], { PROCESSES: '1', MEASURED: '' }),
  },
  measured: {
    what: 'runs of the tests that have limits on time or memory, one file at a time',
    n: 1,
    run: () => runTests(['--jobs', '1', ...measuredTests()], { ALL_ROUNDS: '1' }),
  },
  application: {
    what: 'people, anchors, workers and a bucket under partitions, crashes and wrong clocks',
    n: 1000,
    run: async (seed) => void (await runApplication(seed)),
  },
  sizes: {
    what: 'histories of two devices that take turns, in which each commit must hold what is on disk',
    n: 300,
    run: runSizes,
  },
  accidents: {
    what: 'histories of a folder whose devices are rolled back and cloned',
    n: 300,
    run: (seed) => runAccidents(seed),
  },
  'accidents-upgrade': {
    what: 'the same, with an upgrade to format 4 before or after the accident',
    n: 300,
    run: (seed) => runAccidents(seed, 16, true),
  },
  'application-storage': {
    what: 'the same, while the bucket decides',
    n: 300,
    run: async (seed) => {
      const shape = { ...shapeOf(seed), anchors: 0, bucketDecides: true };
      await runApplication(seed, { steps: 40, shape });
    },
  },
  'application-operator': {
    what: 'the same, while an operator changes anchors and storages, and devices join with old tickets',
    n: 300,
    run: async (seed) => void (await runApplication(seed, { shape: operatedShapeOf(seed) })),
  },
  'application-damage': {
    what: 'the same, while stored files of devices, anchors and the bucket are damaged',
    n: 300,
    run: async (seed) =>
      void (await runApplication(seed, { steps: 12, shape: damagedShapeOf(seed) })),
  },
  'application-runners': {
    what: 'the same, while CI jobs join as runners, with purges in every fourth run',
    n: 300,
    run: async (seed) => {
      const decides = seed % 3 === 0 && { anchors: 0, bucketDecides: true };
      const shape = { ...shapeOf(seed), ...decides, hasRunners: true, hasPurges: seed % 4 === 0 };
      await runApplication(seed, { shape: { ...shape, people: 2 } });
    },
  },
  'application-upgrade': {
    what: 'the same, while Ann upgrades to format 4; in turn with runners, a deciding bucket and purges',
    n: 300,
    run: async (seed) => void (await runApplication(seed, { shape: upgradedShapeOf(seed) })),
  },
  'application-purge': {
    what: 'the same, while people write secrets and Ann purges them',
    n: 300,
    run: async (seed) => {
      const decides = seed % 3 === 0 && { anchors: 0, bucketDecides: true };
      await runApplication(seed, {
        steps: 40,
        shape: { ...shapeOf(seed), ...decides, hasPurges: true },
      });
    },
  },
  'application-staff': {
    what: 'histories in which managers hire, promote, demote and remove, and former members try their keys',
    n: 300,
    run: async (seed) => void (await runStaff(seed, { counts: staffSteps })),
    end: () => console.log(countsText(staffSteps)),
  },
  'staff-faults': {
    what: 'bugs that are planted in members’ rights, each of which that simulation must find',
    n: PLANTED_IN_STAFF.length,
    run: async (number) => {
      const [name, fault] = PLANTED_IN_STAFF[number - 1] ?? assert.fail(`no bug ${number}`);
      console.log(`${name}: ${await findStaffFault(fault, 100)}`);
    },
  },
  'application-retention': {
    what: 'histories with damage, purges, wn gc --old-versions and a full disk together',
    n: 200,
    run: async (seed) => void (await runRetention(seed, { counts: retentionSteps })),
    end: () => console.log(countsText(retentionSteps)),
  },
  'retention-faults': {
    what: 'bugs that are planted in purges, wn gc and wn fsck, each of which that simulation must find',
    n: PLANTED_IN_RETENTION.length,
    run: async (number) => {
      const [name, fault] = PLANTED_IN_RETENTION[number - 1] ?? assert.fail(`no bug ${number}`);
      console.log(`${name}: ${await findRetentionFault(fault, 100)}`);
    },
  },
  'application-recovery': {
    what: 'histories in which the anchors are lost, a device that is behind recovers, and others return late',
    n: 200,
    run: (seed) => runRecovery(seed, { counts: recoverySteps }),
    end: () => console.log(countsText(recoverySteps)),
  },
  'recovery-faults': {
    what: 'bugs that are planted in the handling of void decisions, each of which that simulation must find',
    n: PLANTED_IN_RECOVERY.length,
    run: async (number) => {
      const [name, fault] = PLANTED_IN_RECOVERY[number - 1] ?? assert.fail(`no bug ${number}`);
      console.log(`${name}: ${await findRecoveryFault(fault, 100)}`);
    },
  },
  'purge-kills': {
    what: 'wn purge, or the anchor while it erases, is killed at a random point',
    n: 200,
    run: runPurgeKill,
  },
  'purge-release': {
    what: 'purges of histories that two earlier releases wrote, which then ask for an update',
    n: 2,
    run: async (number) => {
      const folder = scratch();
      const [purge, release] =
        number % 2 === 1
          ? [purgeEverywhere, RELEASE_BEFORE_PURGE]
          : [purgeBetweenFolders, FIRST_RELEASE];
      await purge(buildRelease(release, folder)).finally(() => discard(folder));
    },
  },
  faults: {
    what: 'bugs that are planted in the application, each of which the simulation must find',
    n: PLANTED.length,
    run: async (number) => {
      const [name, fault] = PLANTED[number - 1] ?? assert.fail(`there is no bug ${number}`);
      console.log(`${name}: ${await findFault(fault, 1000)}`);
    },
  },
  checks: {
    what: 'safety checks that are removed one at a time, without each of which a test must fail',
    n: SAFETY_CHECKS.length,
    run: async (number) => {
      const check = SAFETY_CHECKS[number - 1] ?? assert.fail(`there is no check ${number}`);
      console.log(`${number}. ${findRemovedCheck(check)}`);
    },
  },
  together: {
    what: 'people’s commands beside pairs of wn up, schedules, left-out folders, ignore files and revocations',
    n: 300,
    run: async (seed) => `every doctor said ok ${(timesAllOk += await runTogether(seed))} times`,
  },
  'together-faults': {
    what: 'repairs that are undone, each of which that simulation must notice',
    n: UNDONE.length,
    run: async (number) => {
      const [name, fault] = UNDONE[number - 1] ?? assert.fail(`there is no repair ${number}`);
      console.log(`${name}: ${await findUndoneRepair(fault, 300)}`);
    },
  },
  model: {
    what: 'searches of all histories of the model, with one more write than the system tier allows',
    n: 1,
    run: searchDeeper,
  },
  replays: {
    what: 'random histories of the model, replayed with the real commands',
    n: 1000,
    run: replayRandomHistory,
  },
  converge: {
    what: 'histories of three devices that edit apart and sync',
    n: 1000,
    run: (seed, steps) =>
      runShrinking((at, few, story) => runHistory(at, { steps: few }, story), seed, steps),
  },
  moves: {
    what: 'histories of two devices that move files and folders apart, and sync',
    n: 1000,
    run: (seed, steps) =>
      runShrinking(
        (at, few, story) => runHistory(at, { steps: few, devices: 2, moving: true }, story),
        seed,
        steps,
      ),
  },
  verdicts: {
    what: 'histories whose commits become void and valid again',
    n: 1000,
    run: (seed, steps) =>
      runShrinking((at, few, story) => runVerdicts(at, { steps: few }, story), seed, steps),
  },
  deps: {
    what: 'histories with an upgrade to format 4, which must end as they do if each commit names all logs',
    n: 300,
    run: async (seed) => void (await runDeps(seed, 16)),
  },
  revoking: {
    what: "histories of people who end each other's rights",
    n: 1000,
    run: (seed, steps) => runShrinking(runRevoking, seed, steps),
  },
  strong: {
    what: 'histories in which entries of a strong log arrive at any time',
    n: 1000,
    run: (seed, steps) =>
      runShrinking((at, few, story) => runStrong(at, { steps: few }, story), seed, steps),
  },
  storage: {
    what: 'ten devices that sync at once through a storage that fails in many ways',
    n: 100,
    run: (seed, steps) => runStorage(seed, { devices: 10, rounds: steps }),
  },
  runners: {
    what: 'Git repositories through which 300 runners write, one after the other',
    n: 1,
    run: () => runRunnersOnGit(300),
  },
  'ticket-jobs': {
    what: 'rounds in which 20 jobs without a copy draw 1,000 numbers while anchors are killed',
    n: 1,
    run: (seed) => runTicketJobs(seed, { jobs: 20, draws: 1_000 }),
  },
  runnersatonce: {
    what: 'kinds of storages through which 30 runners write, five at once, while two devices come back',
    n: SERVICES.length,
    run: (seed) => runRunnersAtOnce(seed, 30),
  },
  crash: {
    what: 'histories whose simulated processes die and lose power at any step',
    n: 1000,
    run: (seed, steps) => runShrinking(runCrashes, seed, steps),
  },
  kill: {
    what: 'real processes of the built wn, killed at a random moment',
    n: 500,
    run: kills,
    end: kills.end,
  },
  'ctrl-c': {
    what: 'rounds in which each long-running command gets Ctrl-C at a random moment',
    n: 100,
    run: ctrlC,
    end: ctrlC.end,
  },
  scripts: {
    what: 'jobs of twenty steps whose workers are killed at random moments',
    n: 200,
    run: scriptKills,
    end: scriptKills.end,
  },
  jobs: {
    what: 'minutes with five jobs a second for two workers, one of which is killed each minute',
    n: 30,
    run: jobs,
    end: jobs.end,
  },
  fleet: {
    what: 'minutes with three anchors and four workers, in each 17 kills, a stopped worker and a killed leader',
    n: 30,
    run: fleet,
    end: fleet.end,
  },
  'fleet-simulated': {
    what: 'simulated fleets of three anchors, each with 50 killed workers, killed leaders and cut networks',
    n: 10,
    run: runFleetFaults,
  },
  wasi: {
    what: 'runs of the official tests of WASI preview 1, from the checkout in WASI_TESTSUITE',
    n: 1,
    run: runWasiTestsuite,
  },
  slurm: { what: 'clusters on which Slurm starts workers for 100 jobs', n: 1, run: runOnSlurm },
  kubernetes: {
    what: 'API servers that get the manifests, with the definition of KEDA in KEDA_CRD',
    n: 1,
    run: runOnKubernetes,
  },
  microvm: { what: 'images of a worker that boot in qemu and run jobs', n: 1, run: runInMicroVm },
  systemd: {
    what: 'emulated servers that run all units, wn up and a schedule, through a logout and a reboot',
    n: 1,
    run: runUnderSystemd,
  },
  nix: { what: 'builds of the Nix package, whose worker runs jobs', n: 1, run: runNixPackage },
  claims: {
    what: 'races of twenty processes for one task, some killed, by turns without and with three anchors',
    n: 200,
    run: claims,
    end: claims.end,
  },
  lock: {
    what: 'rounds in which ten copies draw twenty numbers each under one claim, while leaders are killed',
    n: 1,
    run: () => runLockedCounter({ copies: 10, draws: 20 }),
  },
  'storage-lock': {
    what: 'rounds in which ten runners take one lock 70 times: at Git, SeaweedFS and SFTP in turn, with faults',
    n: 3,
    run: (seed) => {
      const server = (['Git', 'SeaweedFS', 'SFTP'] as const)[seed % 3]!;
      const faults = { killEvery: 14, leaseS: 15, lateMsMax: 7_000 };
      return runStorageLock({ server, seed, runners: 10, turns: 70, ...faults });
    },
  },
  damage: {
    what: 'parts of a repository of which each byte is flipped, and each file cut at each length',
    n: DAMAGE_PARTS,
    run: runDamagePart,
  },
  anchor: {
    what: 'rounds of ten nodes around an anchor for a minute, then a hundred for ten minutes',
    n: 1,
    run: async () => `${await runTen(60)}\n${await runHundred(600)}`,
  },
  relay: {
    what: 'rounds of ten nodes through a relay, each committing for a minute',
    n: 1,
    run: () =>
      runTenRelayed({ seconds: 60, nodes: 10, perSecond: 1, lateMsMax: AFTER_LAST_PUSH_MS }),
  },
  relaykill: {
    what: 'histories through a relay that is killed, or either end is, amid a sync',
    n: 50,
    run: (seed) => runRelayKills(seed),
  },
  anchorkill: {
    what: 'histories around an anchor that is killed, or whose client is, amid a sync',
    n: 50,
    run: runAnchorKills,
  },
  strongprocs: {
    what: 'minutes of eight clients around three anchors that vote, while all that can goes wrong',
    n: 10,
    run: strongProcs,
    end: strongProcs.end,
  },
  rolling: {
    what: 'rounds in which all three anchors are replaced while eight clients write strongly',
    n: 1,
    run: () => runRolling(8),
  },
  release: {
    what: 'checks against the last release: scenarios, a planted exit code, library tests, shared workspaces',
    ...lastRelease(),
  },
  'release-short': {
    what: 'comparisons of the main scenarios with the last release',
    ...lastReleaseBriefly(),
  },
  'older-releases': {
    what: 'checks against the releases before the last: scenarios, library tests, shared workspaces',
    ...olderReleases(),
  },
  routers: {
    what: 'pairs of routers and their troubles, between two devices that run wn up',
    n: Object.keys(ROUTER_ROWS).length,
    run: runRouters,
  },
  badlink: {
    what: 'joins, claims and uploads over a link with 600 ms, 1 Mbit/s and 2 % loss',
    n: 3,
    run: runBadLink,
  },
  editors: {
    what: 'half hours (or MINUTES) in which two editors save under wn up, amid kills and cuts',
    n: 1,
    run: (seed) => runEditors(seed, Number(process.env['MINUTES'] ?? 30)),
  },
  databases: {
    what: 'five minutes (or MINUTES) in which two sqlite3 processes write under wn up, amid kills and cuts',
    n: 1,
    run: (seed) => runDatabases(seed, Number(process.env['MINUTES'] ?? 5)),
  },
  behindrelay: {
    what: 'minutes of three nodes in networks of their own, between them only a relay',
    n: 1,
    run: async () => (await runBehindRelay(3, { seconds: 60 })).text,
  },
  hosts: {
    what: 'sessions on disks behind FUSE, in gVisor, and as a user without an account',
    n: HOST_COUNT,
    run: runOnHost,
  },
  wine: {
    what: 'installations on Windows under Wine, with a first session, a storage, jobs and claims',
    n: 1,
    run: runUnderWine,
  },
};

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    n: { type: 'string' },
    seed: { type: 'string', default: '1' },
    steps: { type: 'string', default: '40' },
  },
});

const [name = ''] = positionals;
const chosen = SOAKS[name];
const n = Number(values.n ?? chosen?.n);
const first = Number(values.seed);
const steps = Number(values.steps);
if (chosen === undefined || ![n, first, steps].every(Number.isSafeInteger)) {
  console.error('npm run soak -- NAME [--n RUNS] [--seed FIRST] [--steps STEPS], where NAME is');
  for (const [each, soak] of Object.entries(SOAKS))
    console.error(`  ${each.padEnd(11)} ${soak.what} (--n ${soak.n})`);
  process.exitCode = 2;
} else {
  process.exitCode = await soak(chosen);
}

async function soak({ what, run, end }: Soak): Promise<number> {
  console.log(`${name}: ${n} ${what}, from seed ${first}`);
  const startedMs = performance.now();
  const failed: number[] = [];
  let toldMs = startedMs;
  let figures: unknown;
  for (let seed = first; seed < first + n && failed.length < FAILURES_MAX; seed++) {
    const once = (): Promise<unknown> => run(seed, steps);
    try {
      figures = await (VARIED.test(name) ? withThresholds(seed, once) : once());
    } catch (error) {
      failed.push(seed);
      console.log(`FAILED seed ${seed}: ${error instanceof Error ? error.message : String(error)}`);
    }
    if (performance.now() - toldMs < PROGRESS_EVERY_MS) continue;
    toldMs = performance.now();
    const sofar = typeof figures === 'string' ? `: ${figures}` : '';
    console.log(`${seed - first + 1} of ${n}, ${failed.length} failed${sofar}`);
  }
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0);
  await end?.();
  const result = failed.length === 0 ? 'no failure' : `failed: seeds ${failed.join(', ')}`;
  console.log(`${name}: ${n} from seed ${first} in ${seconds} s: ${result}`);
  if (typeof figures === 'string') console.log(figures);
  return failed.length === 0 ? 0 : 1;
}
