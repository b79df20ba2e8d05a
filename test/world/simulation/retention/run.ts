/**
 * One seeded history in which files are damaged, secrets are purged, old versions are dropped and a
 * disk fills, in any order. `properties.ts` has what must hold. `npm run soak -- application-retention`
 * runs many seeds.
 */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { loadWorld, type PlantedFault } from '../../load.js';
import { RunRecord } from '../record.js';
import { storyOf } from '../run.js';
import type { StepCounts } from '../staff/office.js';
import { checkFsck, checkVersions, Erasures } from './properties.js';
import { RetentionSteps } from './steps.js';
import type { CopyStore } from './stores.js';
import { HUBS, Team } from './team.js';

export interface RetentionRunOptions {
  readonly fault?: PlantedFault;
  /** The run adds to these. */
  readonly counts?: StepCounts;
}

const STEPS = 12;
/** A late edit needs three: to reach Ann, for her second order, and for the reports. */
const SETTLING_ROUNDS_MAX = 6;
const BETWEEN_ROUNDS_MS = 3_000;

/** Returns the story of all commands. If a property fails, the error's cause is the story. */
export async function runRetention(
  seed: number,
  options: RetentionRunOptions = {},
): Promise<string> {
  const world = (await loadWorld(options.fault))({ seed });
  const record = new RunRecord(() => world.clock.monotonicMs());
  const story = (): string => storyOf(world, record.events).replaceAll(world.root, '');
  try {
    const team = new Team(world, record, options.counts ?? new Map());
    const erasures = new Erasures(team);
    const steps = new RetentionSteps(team, erasures);
    await team.setUp(HUBS[seed % HUBS.length]!);
    await steps.prepare();
    for (let step = 0; step < STEPS; step++) {
      await steps.step();
      erasures.checkNothingIsBack();
    }
    await settle(team, steps);
    await checkVersions(team);
    erasures.checkNothingIsBack();
    for (const { machine, argv, answer } of world.commands) {
      const { code = '', message } = answer?.failure ?? {};
      const isBug = ['internal', 'usage'].includes(code);
      assert.ok(!isBug, `${machine.name}$ wn ${argv.join(' ')}: ${code}: ${message}`);
    }
    return story();
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: story() });
  } finally {
    await world.dispose();
  }
}

/** Frees the disk, and does what `wn` asks for, until all copies are whole and have erased. */
async function settle(team: Team, steps: RetentionSteps): Promise<void> {
  const { devices, copies, small, world } = team;
  small.disk.empty();
  team.record.note('the faults end');
  for (let round = 1; ; round++) {
    for (const device of devices.toReversed()) {
      if (round > 1 && device.machine.has('.wn/hooks/failed'))
        await device.machine.ok('config', 'hooks.arrived', 'true');
      await device.run('sync');
      // The user has taken what they need from their edits of purged files.
      rmSync(join(device.machine.folder, '.wn/purges/edits'), { recursive: true, force: true });
    }
    await world.advance(BETWEEN_ROUNDS_MS);
    for (const copy of copies.filter(({ damaged }) => damaged.size > 0)) {
      const hasLoss =
        team.mayLackCommits.has(copy) || (team.mayLackChunks && copy.hasDamage('chunk'));
      await checkFsck(team, copy, '--repair', ...(round > 2 && hasLoss ? ['--accept-loss'] : []));
    }
    // No device has what the bucket has lost. Each sync then names this command.
    if (round > 2 && team.bucket?.hasDamage('segment') && (await isBucketDamaged(team.ann)))
      await checkFsck(team, team.ann, '--repair', '--accept-loss');
    const damaged = copies.find((copy) => copy.damaged.size > 0);
    if ((await steps.askStatus(team.ann)) && damaged === undefined) break;
    const stuck = damaged ? `${damaged.name} stays damaged` : 'the purge doesn’t end';
    assert.ok(round < SETTLING_ROUNDS_MAX, `stuck: ${stuck}`);
  }
  for (const copy of copies) assert.ok(await checkFsck(team, copy), `stuck: ${copy.name}’s fsck`);
}

async function isBucketDamaged(device: CopyStore): Promise<boolean> {
  const { result } = await device.run('sync');
  return /damaged or missing; [^"]*if none has it: wn fsck --repair --accept-loss/.test(
    JSON.stringify(result),
  );
}
