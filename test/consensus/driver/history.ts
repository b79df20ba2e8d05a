/**
 * Runs a random history of a consensus group with clients, faults and membership changes.
 * Invariants are checked after every event. At the end all faults are repaired. The group must then
 * recover soon and still have everything that it confirmed. The seed determines the whole history.
 */
import assert from 'node:assert/strict';
import { RAFT_INFLIGHT_MSGS_MAX, RAFT_MSG_BYTES_MAX } from '../../../src/consensus/limits.js';
import type { MemberId } from '../../../src/consensus/strong/types.js';
import { Seeded } from '../../sim/random.js';
import { A, CREATOR, set } from '../strong/fixtures.js';
import { Clients } from './clients.js';
import { Cluster, type ClusterOptions } from './cluster.js';
import { FAULTS, heal, NAMED_FAULTS, type Act } from './faults.js';
import type { Machine } from './machine.js';
import { Membership } from './membership.js';
import { rememberSignatures } from './signatures.js';

/**
 * Limits of Raft messages. Frames overtake each other here, and each time the whole window is sent
 * again. Many short messages would cause a flood that doesn't occur on real, ordered lines.
 */
const MESSAGES = [
  { messageBytes: 0, messagesInflight: 4 },
  { messageBytes: RAFT_MSG_BYTES_MAX, messagesInflight: RAFT_INFLIGHT_MSGS_MAX },
];
/**
 * Length of a phase. In one of three phases clients are busy; otherwise they act about once a
 * second.
 */
const SPELL_MS = 10_000;
const QUIET_GAP_MS = 2_000;
/** Pauses between two faults. */
const GAPS_MS = [200, 1_000, 4_000];
/** Probability per turn that a machine outside the group is shut down. */
const RETIRES = 0.1;
/** Longest write on a stalled disk. */
const STALLED_MS = 6_000;
/** Ten election timeouts. A repaired group must answer within this time. */
const HEALED_MS = 20_000;

export interface HistoryOptions extends Omit<ClusterOptions, 'nature'> {
  readonly minutes: number;
  readonly nodes: number;
  /** Names from `FAULTS`; by default a random subset. */
  readonly faults?: readonly string[];
}

export interface HistoryCounts {
  readonly answered: number;
  readonly unknown: number;
  readonly reads: number;
  readonly terms: number;
  readonly entries: number;
  readonly members: number;
  readonly faults: number;
}

/** Throws if an invariant is violated. Adds the events to `story`. */
export async function runHistory(
  seed: number,
  { minutes, nodes, faults, ...options }: HistoryOptions,
  story: string[],
): Promise<HistoryCounts> {
  rememberSignatures();
  const random = new Seeded(seed ^ 0x5eed);
  const nature = { latencyMs: random.pick([1, 5, 40]), ...random.pick(MESSAGES) };
  const cluster = await Cluster.begin(seed, nodes, { ...options, nature });
  const clients = new Clients(cluster, random.fork());
  const membership = new Membership(cluster, random.fork(), nodes);
  const names = faults ?? Object.keys(FAULTS).filter(() => random.chance(0.4));
  let struck = 0;
  const acts = names
    .flatMap((name) => FAULTS[name] ?? NAMED_FAULTS[name] ?? [])
    .map((act): Act => (...moment) => {
      const did = act(...moment);
      if (did !== null) struck += 1;
      return did;
    });
  const gapMs = random.pick(GAPS_MS);
  const endMs = cluster.clock.monotonicMs() + minutes * 60_000;
  while (cluster.clock.monotonicMs() < endMs) {
    await cluster.clock.advance(random.int(1, gapMs));
    const machine = random.pick([...cluster.machines.values()]);
    const did = happen({ cluster, machine, random, clients, membership, acts, gapMs });
    if (did !== null) story.push(`${cluster.clock.monotonicMs()} ${machine.id} ${did}`);
    clients.check();
  }
  story.push(`${cluster.clock.monotonicMs()} all is healed`);
  await recover(cluster, clients, membership);
  const { answered, unknown, reads } = clients;
  return {
    ...{ answered: answered.size, unknown, reads },
    terms: cluster.watcher.terms,
    entries: cluster.watcher.settledEntries.size,
    members: Math.max(...cluster.machines.keys()),
    faults: struck,
  };
}

interface Moment {
  readonly cluster: Cluster;
  readonly machine: Machine;
  readonly random: Seeded;
  readonly clients: Clients;
  readonly membership: Membership;
  readonly acts: readonly Act[];
  readonly gapMs: number;
}

function happen(moment: Moment): string | null {
  const { cluster, machine, random, clients, membership, acts, gapMs } = moment;
  if (membership.mayGo(machine) && random.chance(RETIRES)) {
    machine.crash(true);
    cluster.machines.delete(machine.id);
    return 'is taken away';
  }
  if (machine.isDown) {
    if (!random.chance(0.3) || membership.mayGo(machine)) return null;
    void machine.start();
    return 'starts';
  }
  const kind = random.float();
  if (kind < 0.7) {
    const isBusy = Math.floor(cluster.clock.monotonicMs() / SPELL_MS) % 3 === 0;
    return isBusy || random.chance(gapMs / QUIET_GAP_MS) ? clients.act(machine) : null;
  }
  if (kind < 0.72) return membership.act(machine);
  if (kind < 0.77) return heal(cluster);
  return acts.length === 0 ? null : random.pick(acts)(cluster, machine, random);
}

/** Checks that every member answers within a limited time, and that nothing confirmed was lost. */
async function recover(cluster: Cluster, clients: Clients, membership: Membership): Promise<void> {
  const { clock } = cluster;
  heal(cluster);
  // Writes and messages that were already delayed need some time to finish.
  await clock.advance(STALLED_MS);
  heal(cluster);
  const members = (): Machine[] => membership.members();
  // Includes members that never ran, and removed ones that the others may still need.
  const needed = (): ReadonlySet<Machine> =>
    new Set([
      ...members(),
      ...[...cluster.machines.values()].filter((machine) => !membership.mayGo(machine)),
    ]);
  // Twice, because a pending change may have added another member.
  for (const waitMs of [HEALED_MS, STALLED_MS]) {
    for (const machine of needed()) if (machine.isDown) void machine.start();
    await clock.advance(waitMs);
  }
  const asked = members().map(async (machine) => {
    if (machine.member === null) {
      throw new Error(`member ${machine.id} does not start`, { cause: machine.error });
    }
    const signed = cluster.signed(CREATOR, [set(A, 'healed')]);
    const [answer] = machine.member.submit([signed], HEALED_MS);
    return answer;
  });
  const answers = await cluster.until(Promise.all(asked)).catch((error: unknown) => {
    throw new Error('a healed group does not answer', { cause: error });
  });
  await clock.advance(HEALED_MS);
  await clients.checkKept();
  const last = Math.max(...answers.map((settled) => settled?.index ?? 0));
  const heads = members().map(({ id, ledger }): [MemberId, boolean] => [
    id,
    (ledger?.head().index ?? 0) >= last,
  ]);
  assert(
    heads.every(([, there]) => there),
    `who lags behind: ${JSON.stringify(heads)}`,
  );
}
