/**
 * One seeded history of a small company: managers hire, promote, demote and remove under partitions,
 * and those who have gone try their old keys. `steps.ts` has the steps, and `properties.ts` what must
 * hold. `npm run soak -- application-staff` runs many seeds.
 */
import assert from 'node:assert/strict';
import { loadWorld, type PlantedFault } from '../../load.js';
import { anchorsAgree } from '../checks.js';
import { RunRecord } from '../record.js';
import { storyOf } from '../run.js';
import { ANCHORS, Office, type OfficeShape, type StepCounts } from './office.js';
import { checkInformedCopies, checkNothingLeaked, checkSettled } from './properties.js';
import { Staff } from './steps.js';

export interface StaffRunOptions {
  readonly fault?: PlantedFault;
  /** The run adds to these. */
  readonly counts?: StepCounts;
}

/** Each step is several commands. More seeds find more than longer histories do. */
const STEPS = 4;
const CATCH_UP_SECONDS_MAX = 90;
/** Three anchors are rare, since they cost twice as much. */
const DECIDERS = ['anchor', 'bucket', 'device', 'anchors', 'anchor', 'bucket', 'device'] as const;

/** Returns the story of all commands. If a property fails, the error's cause is the story. */
export async function runStaff(seed: number, options: StaffRunOptions = {}): Promise<string> {
  const world = (await loadWorld(options.fault))({ seed });
  const { random } = world;
  const record = new RunRecord(() => world.clock.monotonicMs());
  const shape: OfficeShape = {
    decider: DECIDERS[seed % DECIDERS.length]!,
    owners: 1 + (seed % 3),
    ...{ hasBucket: random.bool(), hasPeer: random.bool(), hasBundles: random.bool() },
    hasServer: random.bool(),
    movesOver: random.chance(0.4),
  };
  record.note(JSON.stringify(shape));
  const story = (): string => storyOf(world, record.events).replaceAll(world.root, '');
  try {
    world.network.openLan(world.clock);
    const office = new Office(world, shape, record, options.counts ?? new Map());
    const staff = new Staff(office);
    await staff.setUp();
    for (let step = 0; step < STEPS; step++) {
      await staff.step();
      checkInformedCopies(office.model);
    }
    await settle(office);
    await office.reindex(random.pick(office.model.present));
    await checkSettled(office);
    checkNothingLeaked(office, office.model.shutOut);
    for (const { machine, argv, answer } of world.commands) {
      const { code = '', message } = answer?.failure ?? {};
      const isBug = ['internal', 'usage', 'damage'].includes(code);
      assert.ok(!isBug, `${machine.name}$ wn ${argv.join(' ')}: ${code}: ${message}`);
    }
    return story();
  } catch (error) {
    throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: story() });
  } finally {
    await world.dispose();
  }
}

/** Brings all work to all devices with a right. The others try each remote once more. */
async function settle(office: Office): Promise<void> {
  const { model, hub, remotes, world } = office;
  const anchors = ANCHORS.map((name) => world.machine(name));
  office.heal();
  const { present } = model;
  for (const device of present) await office.sync(device, hub, { insists: true });
  const last = present.at(-1)!;
  for (const remote of remotes.slice(1)) await office.sync(last, remote);
  for (let tries = 0; office.mayAnchorLag && !(await anchorsAgree(anchors)); tries++) {
    assert.ok(tries < CATCH_UP_SECONDS_MAX, 'property 1: the anchors don’t agree');
    await world.advance(1_000);
  }
  for (const device of model.shutOut) await device.machine.run('sync');
  if (remotes.length > 1) await office.sync(last, hub, { insists: true });
  for (const device of present.slice(0, -1)) await office.sync(device, hub, { insists: true });
}

export function countsText(counts: StepCounts): string {
  const lines = [...counts].sort(([a], [b]) => a.localeCompare(b, 'en'));
  return lines.map(([step, count]) => `${String(count).padStart(6)}  ${step}`).join('\n');
}
