/**
 * Faults for simulated groups, and their repair. Each history uses a random subset, so that some
 * faults often coincide (swarm testing, Groce et al. 2012).
 */
import type { Seeded } from '../../sim/random.js';
import type { Cluster } from './cluster.js';
import type { Machine } from './machine.js';

/** Causes a fault and returns a description, or null if it isn't possible now. */
export type Act = (cluster: Cluster, machine: Machine, random: Seeded) => string | null;

const WAL = 'strong/raft';
const WINDOW_WRITES = 4;
const CLOCK_OFF_MS = 90_000;

function crash(_: Cluster, machine: Machine, random: Seeded): string | null {
  if (machine.isDown) return null;
  const power = random.bool();
  machine.crash(power);
  return power ? 'loses power' : 'is killed';
}

/** Crashes between a write and its acknowledgement, where promises are most likely to be broken. */
function crashInWrite(_: Cluster, machine: Machine, random: Seeded): string | null {
  if (machine.isDown) return null;
  const [n, power] = [random.int(1, WINDOW_WRITES), random.bool()];
  machine.onWrite(n, () => machine.crash(power));
  return `${power ? 'loses power' : 'is killed'} in its ${n}. write from now`;
}

/** All machines lose power while one of them writes. */
function blackout(cluster: Cluster, machine: Machine, random: Seeded): string | null {
  if (machine.isDown) return null;
  const n = random.int(1, WINDOW_WRITES);
  machine.onWrite(n, () => {
    for (const each of cluster.machines.values()) if (!each.isDown) each.crash(true);
  });
  return `all lose power in its ${n}. write from now`;
}

function pause(cluster: Cluster, machine: Machine, random: Seeded): string | null {
  if (machine.isDown) return null;
  const ms = random.int(10, 8_000);
  machine.pause();
  cluster.clock.after(ms, () => machine.resume());
  return `is stopped for ${ms} ms`;
}

function cut({ network, machines }: Cluster, { id }: Machine, random: Seeded): string {
  const others = [...machines.keys()].filter((other) => other !== id);
  const [kind, from] = [random.int(0, 3), random.bool()];
  if (kind === 0) network.cuts.clear();
  const cutOff = kind === 1 ? others : others.filter(() => random.chance(0.4));
  if (kind > 0) {
    for (const other of cutOff) {
      if (from || kind < 3) network.cut(id, other);
      if (!from || kind < 3) network.cut(other, id);
    }
  }
  return `links cut: ${[...network.cuts].join(' ') || 'none'}`;
}

function disturb({ network }: Cluster, _: Machine, random: Seeded): string {
  network.lossChance = random.pick([0, 0, 0.05, 0.4]);
  network.doubleChance = random.pick([0, 0, 0.2]);
  network.delayMsMax = random.pick([2, 10, 100, 1_500]);
  const { lossChance, doubleChance, delayMsMax } = network;
  return `frames: ${lossChance} lost, ${doubleChance} doubled, up to ${delayMsMax} ms late`;
}

function jump(cluster: Cluster, { clock }: Machine, random: Seeded): string {
  const offMs = random.int(-CLOCK_OFF_MS, CLOCK_OFF_MS);
  clock.jump(cluster.clock.wallMs() + offMs - clock.wallMs());
  return `has a clock that is ${offMs} ms off`;
}

function stall(cluster: Cluster, machine: Machine, random: Seeded): string {
  const { disk } = machine;
  disk.latencyMs = random.pick([50, 1_000, 6_000]);
  cluster.clock.after(random.int(100, 10_000), () => machine.mend());
  return `has a disk that takes up to ${disk.latencyMs} ms`;
}

function fill(_: Cluster, { disk }: Machine, random: Seeded): string {
  const used = disk.paths('').reduce((sum, path) => sum + (disk.bytes(path)?.byteLength ?? 0), 0);
  disk.capacityBytes = disk.capacityBytes === Infinity ? used + random.int(0, 2_000) : Infinity;
  return disk.capacityBytes === Infinity ? 'has room on its disk again' : 'has a full disk';
}

function failSync(_: Cluster, machine: Machine): string | null {
  if (machine.isDown) return null;
  machine.excuses.add('failed');
  machine.disk.plan('sync');
  return 'has a disk that will fail to sync';
}

export const FAULTS: Readonly<Record<string, Act>> = {
  crash,
  crashInWrite,
  blackout,
  pause,
  cut,
  disturb,
  jump,
  stall,
  fill,
  failSync,
};

/**
 * Damages the write-ahead log of a stopped member. Waits while another member has yet to get its
 * lost entries back, so that one copy of each stays.
 */
function damageVotes({ machines }: Cluster, machine: Machine, random: Seeded): string | null {
  const bytes = machine.disk.bytes(WAL);
  if (bytes === null || [...machines.values()].some((each) => each.mayLackVotes)) return null;
  const kind = random.pick(['flipped', 'cut', 'emptied']);
  machine.crash(true);
  machine.lostVotes = true;
  const length = machine.disk.bytes(WAL)!.byteLength;
  if (kind === 'flipped') machine.disk.flipBit(WAL, random.int(0, 8 * length - 1));
  else machine.disk.cutTo(WAL, kind === 'cut' ? random.int(0, length - 1) : 0);
  return `has a write-ahead log that is ${kind}`;
}

/** Faults that a history has only if it names them. */
export const NAMED_FAULTS: Readonly<Record<string, Act>> = { damageVotes };

/** Repairs everything that can be repaired. The group must do the rest. */
export function heal(cluster: Cluster): string {
  cluster.network.heal();
  for (const machine of cluster.machines.values()) {
    const { clock } = machine;
    clock.jump(cluster.clock.wallMs() - clock.wallMs());
    machine.mend();
    machine.resume();
  }
  return 'all that can be mended is';
}
