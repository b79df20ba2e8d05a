/**
 * Runs a random history in which processes are killed and machines lose power during any command,
 * and also during recovery. Afterwards acknowledged data is there, the logs are intact, and the
 * next command works. At the end nothing is lost or duplicated.
 */
import assert from 'node:assert/strict';
import type { CommitId } from '../../src/core/model/ids.js';
import { fsck, gc } from '../../src/repo/upkeep/checkAndRepair.js';
import { advertisedLogHeads } from '../../src/repo/runs.js';
import { runSync } from '../../src/sync/driver.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { SimLine } from '../sim/channel.js';
import type { SimKeyValue } from '../sim/keyvalue.js';
import { checkAgreement, settle } from './agreement.js';
import { commit } from './converge.js';
import type { Device } from './device.js';
import { Dead } from './fuse.js';
import { Ledger } from './ledger.js';
import { isAboutMoves, watchRenames } from './renames.js';
import { User } from './user.js';
import { World } from './world.js';

/** Most commands take few steps, some many. */
const STEPS_TO_LIVE_MAX = [3, 8, 25] as const;
/** Most commands must live until they rename something. */
const STEPS_WITH_MOVES_MAX = 100;
/** Number of recoveries that are interrupted, too. */
const RECOVERIES_CUT_MAX = 3;

type End = 'done' | 'killed' | 'power cut';

interface Person {
  readonly device: Device;
  readonly user: User;
  /** All heads that this device has acknowledged, newest last. */
  readonly acknowledged: Set<CommitId>;
  /** An older copy of the index, which a power cut may bring back. */
  olderIndex: SimKeyValue | null;
}

/** Throws if an invariant is violated. */
export async function runCrashes(seed: number, steps: number, story: string[]): Promise<World> {
  const world = await World.begin(seed, 3);
  const ledger = new Ledger();
  const moving = isAboutMoves(seed);
  const { random } = world;
  // Kills come right before a rename, or one or two steps after it.
  if (moving)
    await watchRenames(world, ({ fuse }) => random.chance(0.4) && fuse.reset(random.int(1, 3)));
  const people = world.devices.map((device): Person => {
    const user = new User(device, ledger, { moving });
    device.commitsPerIndexCopy = 3;
    return { device, user, acknowledged: new Set(), olderIndex: null };
  });
  for (const person of people) acknowledge(person);
  for (let step = 0; step < steps; step++) {
    world.passTime();
    story.push(await takeStep(world, people));
  }
  await settle(world);
  await checkAgreement(world, ledger);
  for (const person of people) checkAcknowledged(person);
  return world;
}

async function takeStep(world: World, people: readonly Person[]): Promise<string> {
  const { random } = world;
  const [person, other] = random.shuffle(people);
  if (person === undefined || other === undefined) return 'nothing';
  const { device, user } = person;
  const kind = random.float();
  if (kind < 0.45) return endured(world, [person], 'acts', () => user.act());
  if (kind < 0.5) {
    person.olderIndex = await device.copyIndex();
    return `${device.name}: its index is remembered`;
  }
  if (kind < 0.7) return endured(world, [person], 'commits', () => commit(device));
  if (kind < 0.78) return syncEndured(world, person, other);
  if (kind < 0.86)
    return endured(world, [person, other], 'sync', () => world.sync(device, other.device));
  if (kind < 0.9) return endured(world, [person], 'brings in step', () => bringInStep(device));
  if (kind < 0.95) return endured(world, [person], 'packs', () => pack(device));
  return endured(world, [person], 'reindexes', () => device.reindex());
}

async function bringInStep(device: Device): Promise<void> {
  await device.work.updateFiles();
}

async function pack(device: Device): Promise<void> {
  await device.work.compact();
  await gc(device.replica, 1, 0);
}

/**
 * Runs a command whose process may end at any step, then checks everything. A process may have
 * several repositories open, as for `wn sync ../other`.
 */
async function endured(
  world: World,
  people: readonly Person[],
  what: string,
  run: () => Promise<unknown>,
): Promise<string> {
  let done: unknown;
  const death = armed(world, people);
  const work = run().then((result): End => {
    done = result;
    return 'done';
  }, deadOrThrow);
  const end = await Promise.race([work, death]);
  const names = people.map(({ device }) => device.name).join(' and ');
  const story = [`${names}: ${typeof done === 'string' ? done : what}`];
  if (end !== 'done') story.push(end);
  for (const person of people) story.push(...(await after(world, person, end)));
  return story.join('; ');
}

/** Syncs two machines of which one dies. The other one notices that the line is dead. */
async function syncEndured(world: World, near: Person, far: Person): Promise<string> {
  const { clock, random } = world;
  const mortal = random.bool() ? near : far;
  const devices = [near.device.replica.device, far.device.replica.device] as const;
  const line = new SimLine({ clock, random: random.fork(), devices });
  const death = armed(world, [mortal]).then((how) => {
    line.cut();
    return how;
  });
  const side = async ({ device }: Person, channel: SimLine['a'], mode: 'sync' | 'answer') => {
    const ports = { clock, rng: device.ports.rng };
    const report = await runSync(new ReplicaStore(device.replica), channel, ports, { mode });
    assert.deepEqual(report.rejected, [], `${device.name} rejects`);
    if (report.error !== null && report.error.code !== 'unreachable') throw report.error;
    await device.work.updateFiles();
    return 'done' as const;
  };
  let ended = 0;
  const both = [
    [near, side(near, line.a, 'sync')],
    [far, side(far, line.b, 'answer')],
  ] as const;
  const all = Promise.all(
    both.map(async ([person, work]) => {
      const mayDie = person === mortal;
      const end = await (mayDie ? Promise.race([work.catch(deadOrThrow), death]) : work);
      ended += 1;
      return [`${person.device.name} ${end}`, ...(await after(world, person, end))].join('; ');
    }),
  );
  // Both at once, so that a failed side fails this seed instead of the whole process.
  const [stories] = await Promise.all([all, clock.runUntil(() => ended === both.length)]);
  return `${near.device.name} and ${far.device.name} sync: ${stories.join('; ')}`;
}

/** Resolves with the kind of death when the process of these devices has died. */
function armed({ random, seed }: World, people: readonly Person[]): Promise<End> {
  const isPowerCut = random.bool();
  const isIndexOlder = random.chance(0.3);
  return new Promise((resolve) => {
    const die = (): void => {
      for (const { device, olderIndex } of people) {
        if (isPowerCut) device.cutPower(isIndexOlder ? olderIndex : null);
        else device.kill();
      }
      resolve(isPowerCut ? 'power cut' : 'killed');
    };
    for (const { device } of people) {
      const stepsMax = isAboutMoves(seed) ? STEPS_WITH_MOVES_MAX : random.pick(STEPS_TO_LIVE_MAX);
      device.fuse.arm(random.int(1, stepsMax), die);
    }
  });
}

/** Ignores errors of a dead process. */
function deadOrThrow(error: unknown): Promise<never> {
  if (error instanceof Dead) return new Promise(() => undefined);
  throw error;
}

/** Recovers after the end of a process and returns the events. */
async function after(world: World, person: Person, end: End): Promise<readonly string[]> {
  const { device } = person;
  device.fuse.disarm();
  const story: string[] = [];
  if (end !== 'done') {
    await restart(world, person, story);
    checkAcknowledged(person);
    const { problems } = await fsck(device.replica, { full: true });
    assert.deepEqual(problems, [], `${device.name}: fsck after: ${story.join('; ')}`);
  }
  acknowledge(person);
  return story;
}

/**
 * Starts the next process. The user may have edited files before. Its recovery may be interrupted,
 * too.
 */
async function restart(world: World, person: Person, story: string[]): Promise<void> {
  const { device, user } = person;
  const { random } = world;
  for (let left = random.int(0, RECOVERIES_CUT_MAX); ; left--) {
    device.restart();
    while (random.chance(0.4)) {
      world.passTime();
      story.push(await user.edit());
    }
    const death = left > 0 ? armed(world, [person]) : NEVER;
    const commits = random.bool();
    const recovery = nextCommand(device, commits).catch(deadOrThrow);
    const end = await Promise.race([recovery, death]);
    device.fuse.disarm();
    story.push(`next command (${commits ? 'commit' : 'bring in step'}) ${end}`);
    if (end === 'done') return;
  }
}

async function nextCommand(device: Device, commits: boolean): Promise<End> {
  await device.open();
  await device.work.status();
  if (commits) await commit(device);
  else await bringInStep(device);
  return 'done';
}

const NEVER = new Promise<never>(() => undefined);

function acknowledge({ device, acknowledged }: Person): void {
  for (const { head } of advertisedLogHeads(device.replica.history)) acknowledged.add(head);
}

function checkAcknowledged({ device, acknowledged }: Person): void {
  const lost = [...acknowledged].filter((id) => device.replica.history.find(id) === null);
  assert.deepEqual(lost, [], `${device.name} lost commits that it had acknowledged`);
}
