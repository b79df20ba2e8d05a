/**
 * Runs a random history in which the disk fills up during any command, and the process goes on, as
 * `wn up` and `wn batch` do. It must then show what a new process shows. At the end nothing is lost
 * or duplicated.
 */
import assert from 'node:assert/strict';
import { hasCode } from '../../src/core/errors.js';
import { fsck, gc } from '../../src/repo/upkeep/checkAndRepair.js';
import { syncStores } from '../../src/sync/inProcess.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { TreeState } from '../../src/tree/snapshot/state.js';
import { diskFault } from '../sim/disk.js';
import { checkAgreement, settle } from './agreement.js';
import { commit } from './converge.js';
import type { Device } from './device.js';
import { Ledger } from './ledger.js';
import { isAboutMoves, systemError, watchRenames, type RenameCounts } from './renames.js';
import { User } from './user.js';
import { World } from './world.js';

/** Most commands make few writes, some many. */
const WRITES_MAX = [2, 5, 15] as const;

/** Most commands must go on until they rename something. */
const WRITES_WITH_MOVES_MAX = 30;

interface FullDiskCounts {
  /** The commands in which a write has failed. */
  readonly failures: number;
  readonly renames: RenameCounts;
}

/** Throws if an invariant is violated. */
export async function runFullDisks(
  seed: number,
  steps: number,
  story: string[],
): Promise<FullDiskCounts> {
  const world = await World.begin(seed, 3);
  const { random } = world;
  const ledger = new Ledger();
  const moving = isAboutMoves(seed);
  if (moving) await watchRenames(world);
  const users = new Map(
    world.devices.map((device) => [device, new User(device, ledger, { moving })]),
  );
  let failures = 0;
  for (let step = 0; step < steps; step++) {
    world.passTime();
    const [device, other] = random.shuffle(world.devices) as [Device, Device];
    for (let edits = random.int(0, 2); edits > 0; edits--) {
      const user = users.get(device)!;
      story.push(`${device.name}: ${await (moving ? user.act() : user.edit())}`);
    }
    const commands = {
      commits: () => commit(device),
      'commits again': () => commit(device),
      [`syncs with ${other.name}`]: () => sync(device, other),
      packs: () => device.work.compact().then(() => gc(device.replica, 1, 0)),
    };
    const [name, command] = random.pick(Object.entries(commands));
    story.push(`${device.name} ${name}`);
    const nth = random.int(1, moving ? WRITES_WITH_MOVES_MAX : random.pick(WRITES_MAX));
    if (!(await fillsUp(world, device, nth, command))) continue;
    failures += 1;
    story.push('its disk is full');
    if (random.bool()) await checkLikeNewProcess(device);
  }
  await settle(world);
  await checkAgreement(world, ledger);
  for (const { replica } of world.devices)
    assert.deepEqual((await fsck(replica, { full: true })).problems, []);
  return { failures, renames: world.renames };
}

async function sync(near: Device, far: Device): Promise<void> {
  const [a, b] = [new ReplicaStore(near.replica), new ReplicaStore(far.replica)];
  await syncStores(a, b, 'sync', { clock: near.clock, rng: near.ports.rng });
  await far.work.updateFiles();
  await near.work.updateFiles();
}

/** Runs a command whose writes fail from the n-th on. False if it has made fewer. */
async function fillsUp(world: World, device: Device, nth: number, command: () => Promise<unknown>) {
  const { disk, beforeChange } = device;
  const checkWrite = disk.checkWrite.bind(disk);
  let left = nth;
  disk.checkWrite = (path, added) => {
    if (added > 0 && --left <= 0) throw diskFault('ENOSPC', path);
    checkWrite(path, added);
  };
  if (isAboutMoves(world.seed)) {
    // A file that doesn't fit waits with a fault of its own, while the others go on.
    const code = world.random.pick(['ENOSPC', 'EFBIG']);
    device.beforeChange = (step, path) => {
      beforeChange(step, path);
      if (step === 'rename' && left > 0 && world.random.chance(0.3)) {
        left = world.random.int(1, 2);
        world.renames.interrupted += 1;
      }
      if (step === 'remove' || step === 'replace') return;
      if (code === 'EFBIG' ? step !== 'folder' && world.random.bool() : --left <= 0)
        throw systemError(code, path);
    };
  }
  await command().catch((error: unknown) => {
    if (left > 0 || !hasCode(error, 'disk_full')) throw error;
  });
  disk.checkWrite = checkWrite;
  device.beforeChange = beforeChange;
  return left <= 0;
}

async function checkLikeNewProcess({ name, work, replica, ports }: Device): Promise<void> {
  await replica.repairIndex();
  const stored = await TreeState.load(ports.storage, (id) => replica.history.find(id) !== null);
  const [kept, fresh] = [await work.status(), await work.status(undefined, stored)];
  assert.deepEqual(kept.changes, fresh.changes, `the status of ${name}`);
}
