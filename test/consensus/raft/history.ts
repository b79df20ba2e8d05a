/**
 * Runs a random history of a Raft group from a seed. Events include loss, duplicates, reordering,
 * partitions, crashes, configuration changes, compaction, transfers and reads. `group.ts` checks
 * safety at every step. At the end, the group must make progress.
 */
import assert from 'node:assert/strict';
import { NO_BYTES } from '../../../src/consensus/raft/messages.js';
import type { ConfChange, ConfChangeSingle, RaftId } from '../../../src/consensus/raft/types.js';
import { utf8 } from '../../../src/core/bytes.js';
import { WnError } from '../../../src/core/errors.js';
import type { Seeded } from '../../sim/random.js';
import { conf, Group, STAGES, type Member, type Options } from './group.js';
import { forgetLeader, reportLostSnapshot, reportUnreachable, transferLeader } from './events.js';

export interface Plan {
  readonly seed: number;
  readonly steps: number;
}

type Act = (group: Group, member: Member, random: Seeded, count: number) => void;

/** Relative frequency of each action. */
const ACTS: readonly (readonly [weight: number, act: Act])[] = [
  [60, (group, member) => work(group, member)],
  [60, (group, _, random) => deliverOne(group, random)],
  [12, (group, member) => (member.node.tick(), group.check(member))],
  [8, (_, member, __, count) => void member.node.propose(utf8(`entry ${count}`))],
  [4, (group, _, random) => void group.wire.splice(at(group, random), 1)],
  [3, (group, _, random) => duplicateOne(group, random)],
  [2, (group, member) => group.read(member)],
  [1, crash],
  [1, (group, _, random) => cut(group, random)],
  [1, (_, member, random) => propose(member, random)],
  [1, (_, member, random) => transferLeader(member.node, random.int(1, MEMBERS))],
  [1, (_, member, random) => compact(member, random)],
  [1, (_, member, random) => reportToLeader(member, random)],
  [0.3, (_, member) => forgetLeader(member.node)],
];
const WEIGHTS = ACTS.reduce((sum, [weight]) => sum + weight, 0);
const MEMBERS = 5;
/** Time in ticks within which a repaired group must commit; several election timeouts. */
const HEALED_TICKS = 400;

export function runHistory({ seed, steps }: Plan): Group {
  const options: Options = { maxSizePerMsg: 60, maxInflightMsgs: 4 };
  const group = new Group(conf([1, 2, 3]), options, seed);
  for (let id = 4; id <= MEMBERS; id++) group.add(id);
  const { random } = group;
  for (let count = 0; count < steps; count++) {
    const member = random.pick(group.all);
    draw(random)(group, member, random, count);
    if (count % 200 === 0) group.checkLogsMatch();
  }
  heal(group);
  return group;
}

function draw(random: Seeded): Act {
  let left = random.float() * WEIGHTS;
  for (const [weight, act] of ACTS) {
    if (left < weight) return act;
    left -= weight;
  }
  return () => undefined;
}

function work(group: Group, member: Member): void {
  if (member.node.hasReady()) group.processReady(member);
  group.check(member);
}

function at({ wire }: Group, random: Seeded): number {
  return random.int(0, Math.max(0, wire.length - 1));
}

function deliverOne(group: Group, random: Seeded): void {
  const [message] = group.wire.splice(at(group, random), 1);
  if (message !== undefined) group.deliver(message);
}

function duplicateOne(group: Group, random: Seeded): void {
  const message = group.wire[at(group, random)];
  if (message !== undefined) group.wire.push(message);
}

function crash(group: Group, member: Member, random: Seeded): void {
  if (!member.node.hasReady()) group.crash(member);
  else group.processReady(member, random.pick(STAGES));
}

/** Blocks a random share of the links in single directions, or unblocks all. */
function cut(group: Group, random: Seeded): void {
  const share = random.pick([0, 0, 0.2, 0.5]);
  const dead = new Set<string>();
  for (let from = 1; from <= MEMBERS; from++) {
    for (let to = 1; to <= MEMBERS; to++) if (random.chance(share)) dead.add(`${from}>${to}`);
  }
  group.cut((from, to) => !dead.has(`${from}>${to}`));
}

function propose(member: Member, random: Seeded): void {
  const types = ['voter', 'voter', 'learner', 'remove'] as const;
  const changes: ConfChangeSingle[] = [];
  for (let left = random.pick([0, 1, 1, 2, 3]); left > 0; left--) {
    changes.push({ type: random.pick(types), id: random.int(1, MEMBERS) });
  }
  const transition = random.pick(['auto', 'implicit', 'explicit'] as const);
  if (admitted(member, { transition, changes, context: NO_BYTES })) {
    member.node.proposeConfChange({ transition, changes, context: NO_BYTES });
  }
}

/** Returns false for a change that would leave no voter. The application must not propose one. */
function admitted({ node }: Member, { changes }: ConfChange): boolean {
  const voters = new Set(node.raft.tracker.conf.voters);
  for (const { type, id } of changes) {
    if (type === 'voter') voters.add(id);
    else voters.delete(id);
  }
  return voters.size > 0;
}

function compact(member: Member, random: Seeded): void {
  const { index } = member.storage.snapshot().metadata;
  const to = index - random.int(0, 5);
  if (to >= member.storage.firstIndex()) member.storage.compact(to);
}

function reportToLeader(member: Member, random: Seeded): void {
  const id = random.int(1, MEMBERS);
  if (random.bool()) reportUnreachable(member.node, id);
  else reportLostSnapshot(member.node, id);
}

/** Unblocks all links and checks that the group commits new entries within a limited time. */
function heal(group: Group): void {
  group.cut(() => true);
  for (let tick = 0; tick < HEALED_TICKS; tick++) {
    group.tick();
    const leader = group.leader;
    if (leader === undefined || tick % 20 !== 19) continue;
    reportSnapshots(leader);
    leader.node.propose(utf8(`after ${tick}`));
    group.settle();
  }
  const leader = group.leader;
  assert.ok(leader, 'a healed group has a leader');
  leader.node.propose(utf8('last'));
  group.settle();
  const { log, tracker } = leader.node.raft;
  assert.equal(log.committed, log.lastIndex(), 'a healed group commits');
  for (const id of tracker.progress.keys()) assertCaughtUp(group, id, leader);
  group.checkLogsMatch();
}

/** Reports all snapshots as lost, which is the transport's task. Most of them were. */
function reportSnapshots({ node }: Member): void {
  const { role, tracker } = node.raft;
  for (const [id, { state }] of tracker.progress) {
    if (role === 'leader' && state === 'snapshot') reportLostSnapshot(node, id);
  }
}

function assertCaughtUp(group: Group, id: RaftId, leader: Member): void {
  assert.equal(group.member(id).applied, leader.applied, `member ${id} has caught up`);
}

/** Like `runHistory`, with the seed in error messages. */
export function runSeeded(plan: Plan): Group {
  try {
    return runHistory(plan);
  } catch (error) {
    const what = error instanceof WnError || error instanceof Error ? error.stack : String(error);
    throw new Error(`seed ${plan.seed}: ${what}`);
  }
}
