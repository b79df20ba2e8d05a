/** Soaks that run random histories in virtual time. Each run depends only on its seed. */
import { replayRandomHistory, searchDeeper, searchPartly } from '../../test/model/soak.js';
import { runHistory } from '../../test/simulation/converge.js';
import { runCrashes } from '../../test/simulation/crash.js';
import { runFullDisks } from '../../test/simulation/fullDisk.js';
import { runDeps } from '../../test/simulation/deps.js';
import { runRevoking } from '../../test/simulation/revoking.js';
import { runShrinking } from '../../test/simulation/shrink.js';
import { runStorage } from '../../test/simulation/storage.js';
import { runStrong } from '../../test/simulation/strong.js';
import { runVerdicts } from '../../test/simulation/verdicts.js';
import { DAMAGE_PARTS, runDamagePart } from '../../test/system/soak/damage.js';
import { runAccidents } from '../../test/world/folders/accidents.js';
import { runSizes } from '../../test/world/folders/sizes.js';
import { runPurgeKill } from '../../test/world/purge/kills.js';
import { runFleetFaults } from '../../test/world/simulation/fleetFaults.js';
import { runRecovery } from '../../test/world/simulation/recovery/run.js';
import { runRetention } from '../../test/world/simulation/retention/run.js';
import {
  damagedShapeOf,
  operatedShapeOf,
  runApplication,
  shapeOf,
  upgradedShapeOf,
} from '../../test/world/simulation/run.js';
import { countsText, runStaff } from '../../test/world/simulation/staff/run.js';
import { runTogether } from '../../test/world/together/run.js';
import type { Size, Soak } from './soak.js';

const BUCKET_DECIDES = { anchors: 0, bucketDecides: true };

export function simulationSoaks(size: Size): Record<string, Soak> {
  const varied = { ...applicationSoaks(size), ...folderSoaks(size), ...layerSoaks(size) };
  return withAll(
    { isPatient: true },
    { ...withAll({ variesThresholds: true }, varied), ...soaksWithRealThresholds(size) },
  );
}

function withAll(traits: Partial<Soak>, soaks: Record<string, Soak>): Record<string, Soak> {
  const entries = Object.entries(soaks).map(([name, soak]) => [name, { ...soak, ...traits }]);
  return Object.fromEntries(entries) as Record<string, Soak>;
}

/** Prints at the end how often each kind of step was taken. */
function counting(
  run: (seed: number, options: { counts: Map<string, number> }) => Promise<unknown>,
): Pick<Soak, 'run' | 'end'> {
  const counts = new Map<string, number>();
  return {
    run: async (seed) => void (await run(seed, { counts })),
    end: () => console.log(countsText(counts)),
  };
}

/** Whole commands of people, anchors and workers. */
function applicationSoaks(size: Size): Record<string, Soak> {
  return {
    application: {
      what: 'people, anchors, workers and a bucket under partitions, crashes and wrong clocks',
      n: size(1000, 4),
      run: async (seed) => void (await runApplication(seed)),
    },
    'application-storage': {
      what: 'the same, while the bucket decides',
      n: size(300, 3),
      run: async (seed) => {
        await runApplication(seed, { steps: 40, shape: { ...shapeOf(seed), ...BUCKET_DECIDES } });
      },
    },
    'application-operator': {
      what: 'the same, while an operator changes anchors and storages, and devices join with old tickets',
      n: size(300, 3),
      run: async (seed) => void (await runApplication(seed, { shape: operatedShapeOf(seed) })),
    },
    'application-damage': {
      what: 'the same, while stored files of devices, anchors and the bucket are damaged',
      n: size(300, 4),
      run: async (seed) =>
        void (await runApplication(seed, { steps: 12, shape: damagedShapeOf(seed) })),
    },
    'application-runners': {
      what: 'the same, while CI jobs join as runners, with purges in every fourth run',
      n: size(300, 4),
      run: async (seed) => {
        const decides = seed % 3 === 0 && BUCKET_DECIDES;
        const shape = { ...shapeOf(seed), ...decides, hasRunners: true, hasPurges: seed % 4 === 0 };
        await runApplication(seed, { shape: { ...shape, people: 2 } });
      },
    },
    'application-upgrade': {
      what: 'the same, while Ann upgrades to format 4; in turn with runners, a deciding bucket and purges',
      n: size(300, 3),
      run: async (seed) => void (await runApplication(seed, { shape: upgradedShapeOf(seed) })),
    },
    'application-purge': {
      what: 'the same, while people write secrets and Ann purges them',
      n: size(300, 3),
      run: async (seed) => {
        const shape = { ...shapeOf(seed), ...(seed % 3 === 0 && BUCKET_DECIDES), hasPurges: true };
        await runApplication(seed, { steps: 40, shape });
      },
    },
    'application-staff': {
      what: 'histories in which managers hire, promote, demote and remove, and former members try their keys',
      n: size(300, 3),
      ...counting(runStaff),
    },
    'application-retention': {
      what: 'histories with damage, purges, wn gc --old-versions and a full disk together',
      n: size(200, 3),
      ...counting(runRetention),
    },
    'application-recovery': {
      what: 'histories in which the anchors are lost, a device that is behind recovers, and others return late',
      n: size(200, 3),
      ...counting(runRecovery),
    },
  };
}

/** Whole commands, with the files on disk as the main subject. */
function folderSoaks(size: Size): Record<string, Soak> {
  let timesAllOk = 0;
  return {
    sizes: {
      what: 'histories of two devices that take turns, in which each commit must hold what is on disk',
      n: size(300, 4),
      run: runSizes,
    },
    accidents: {
      what: 'histories of a folder whose devices are rolled back and cloned',
      n: size(300, 4),
      run: (seed) => runAccidents(seed),
    },
    'accidents-upgrade': {
      what: 'the same, with an upgrade to format 4 before or after the accident',
      n: size(300, 4),
      run: (seed) => runAccidents(seed, 16, true),
    },
    together: {
      what: 'people’s commands beside pairs of wn up, schedules, left-out folders, ignore files and revocations',
      n: size(300, 3),
      run: async (seed) => `every doctor said ok ${(timesAllOk += await runTogether(seed))} times`,
    },
  };
}

/** The layers below the commands. */
function layerSoaks(size: Size): Record<string, Soak> {
  return {
    converge: {
      what: 'histories of three devices that edit apart and sync',
      n: size(1000, 15),
      run: (seed, steps) =>
        runShrinking((at, few, story) => runHistory(at, { steps: few }, story), seed, steps),
    },
    moves: {
      what: 'histories of two devices that move files and folders apart, and sync',
      n: size(1000, 15),
      run: (seed, steps) =>
        runShrinking(
          (at, few, story) => runHistory(at, { steps: few, devices: 2, moving: true }, story),
          seed,
          steps,
        ),
    },
    verdicts: {
      what: 'histories whose commits become void and valid again',
      n: size(1000, 15),
      run: (seed, steps) =>
        runShrinking((at, few, story) => runVerdicts(at, { steps: few }, story), seed, steps),
    },
    deps: {
      what: 'histories with an upgrade to format 4, which must end as they do if each commit names all logs',
      n: size(300, 5),
      run: async (seed) => void (await runDeps(seed, 16)),
    },
    revoking: {
      what: "histories of people who end each other's rights",
      n: size(1000, 15),
      run: (seed, steps) => runShrinking(runRevoking, seed, steps),
    },
    strong: {
      what: 'histories in which entries of a strong log arrive at any time',
      n: size(1000, 15),
      run: (seed, steps) =>
        runShrinking((at, few, story) => runStrong(at, { steps: few }, story), seed, steps),
    },
    storage: {
      what: 'ten devices that sync at once through a storage that fails in many ways',
      n: size(100, 1),
      run: (seed, steps) => runStorage(seed, { devices: 10, rounds: steps }),
    },
    crash: {
      what: 'histories whose simulated processes die and lose power at any step',
      n: size(1000, 15),
      run: (seed, steps) => runShrinking(runCrashes, seed, steps),
    },
    'full-disk': {
      what: 'histories whose simulated processes go on after their disk has filled up at any write',
      n: size(1000, 15),
      run: (seed, steps) => runShrinking(runFullDisks, seed, steps),
    },
  };
}

function soaksWithRealThresholds(size: Size): Record<string, Soak> {
  return {
    'purge-kills': {
      what: 'wn purge, or the anchor while it erases, is killed at a random point',
      n: size(200, 5),
      run: runPurgeKill,
    },
    'fleet-simulated': {
      what: 'simulated fleets of three anchors, each with 50 killed workers, killed leaders and cut networks',
      n: size(10, 1),
      run: runFleetFaults,
    },
    damage: {
      what: 'parts of a repository of which each byte is flipped, and each file cut at each length',
      n: size(DAMAGE_PARTS, 1),
      run: runDamagePart,
    },
    model: {
      what: 'searches of the model’s histories, with one more write than the system tier allows',
      n: 1,
      run: size(searchDeeper, searchPartly),
    },
    replays: {
      what: 'random histories of the model, replayed with the real commands',
      n: size(1000, 8),
      run: replayRandomHistory,
    },
  };
}
