/**
 * Computes configuration changes: of one voter at a time (thesis §4.1), or of any number through a
 * joint configuration (§4.3). The functions are pure and throw `WnError('invalid')` if the
 * configuration doesn't allow the change. `tracker.ts` updates the progress of members.
 */
import { WnError } from '../../core/errors.js';
import {
  NONE,
  type ConfChange,
  type ConfChangeSingle,
  type ConfState,
  type RaftId,
} from './types.js';

export const EMPTY_CONF: ConfState = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

export interface ChangedConf {
  readonly conf: ConfState;
  /** Members present before and after the change; their known progress stays valid. */
  readonly kept: ReadonlySet<RaftId>;
}

export function isJoint(conf: ConfState): boolean {
  return conf.votersOutgoing.length > 0;
}

/** Ids of all members, ascending. */
export function membersOf(conf: ConfState): readonly RaftId[] {
  return ascending([...conf.voters, ...conf.votersOutgoing, ...conf.learners]);
}

/** Ids of the voters in both halves, ascending. */
export function votersOf(conf: ConfState): readonly RaftId[] {
  return ascending([...conf.voters, ...conf.votersOutgoing]);
}

function ascending(ids: Iterable<RaftId>): readonly RaftId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

/** Returns true for a change that leaves the joint configuration. */
export function leavesJoint(change: ConfChange): boolean {
  return change.transition === 'auto' && change.changes.length === 0;
}

/** Applies a change with the transition that it asks for. */
export function changeConf(conf: ConfState, change: ConfChange): ChangedConf {
  if (leavesJoint(change)) return leaveJoint(conf);
  if (change.transition === 'auto' && change.changes.length === 1) {
    return changeWithoutJoint(conf, change.changes);
  }
  return enterJoint(conf, change.changes, change.transition !== 'explicit');
}

/** Changes at most one voter, and any number of learners, without a joint configuration. */
export function changeWithoutJoint(
  conf: ConfState,
  changes: readonly ConfChangeSingle[],
): ChangedConf {
  if (isJoint(conf))
    throw invalid('a simple change must wait until the joint configuration has ended');
  const changed = apply(conf, [], changes);
  if (difference(conf.voters, changed.conf.voters) > 1) {
    throw invalid('changing several voters at once needs a joint configuration');
  }
  return changed;
}

export function enterJoint(
  conf: ConfState,
  changes: readonly ConfChangeSingle[],
  autoLeave: boolean,
): ChangedConf {
  if (isJoint(conf)) throw invalid('a joint configuration must end before the next begins');
  if (conf.voters.length === 0) throw invalid('a joint configuration needs outgoing voters');
  const { conf: next, kept } = apply(conf, conf.voters, changes);
  return { conf: { ...next, autoLeave }, kept };
}

export function leaveJoint(conf: ConfState): ChangedConf {
  if (!isJoint(conf)) throw invalid('there is no joint configuration to end');
  const learners = ascending([...conf.learners, ...conf.learnersNext]);
  const next: ConfState = { ...EMPTY_CONF, voters: conf.voters, learners };
  return { conf: next, kept: new Set(membersOf(next)) };
}

/** Checks the invariants of `ConfState` for data from a disk or a peer. */
export function checkConfState(conf: ConfState): void {
  const lists = [conf.voters, conf.votersOutgoing, conf.learners, conf.learnersNext];
  if (lists.some((ids) => ids.some((id, at) => at > 0 && id <= (ids[at - 1] ?? 0)))) {
    throw invalid('a configuration whose members are not in ascending order');
  }
  const voters = new Set(votersOf(conf));
  if (conf.learners.some((id) => voters.has(id))) throw invalid('a learner that is also a voter');
  const outgoing = new Set(conf.votersOutgoing);
  if (!conf.learnersNext.every((id) => outgoing.has(id) && !conf.voters.includes(id))) {
    throw invalid('a next learner that is no outgoing voter');
  }
  if (conf.autoLeave && !isJoint(conf)) throw invalid('a simple configuration can leave nothing');
}

function invalid(why: string): WnError {
  return new WnError('invalid', why);
}

/** Counts the ids that are in only one of the lists. */
function difference(a: readonly RaftId[], b: readonly RaftId[]): number {
  const shared = a.filter((id) => b.includes(id)).length;
  return a.length + b.length - 2 * shared;
}

/** `outgoing` are the voters of the half that is left later; empty for a simple change. */
function apply(
  conf: ConfState,
  outgoing: readonly RaftId[],
  changes: readonly ConfChangeSingle[],
): ChangedConf {
  const voters = new Set(conf.voters);
  const learners = new Set(conf.learners);
  const learnersNext = new Set(conf.learnersNext);
  const kept = new Set(membersOf(conf));
  for (const { type, id } of changes) {
    if (id === NONE || type === 'update' || (type === 'learner' && learners.has(id))) continue;
    voters.delete(id);
    learners.delete(id);
    learnersNext.delete(id);
    const isOutgoing = outgoing.includes(id);
    if (type === 'voter') voters.add(id);
    // The member still votes in the outgoing half and becomes a learner after it is left.
    else if (type === 'learner') (isOutgoing ? learnersNext : learners).add(id);
    else if (!isOutgoing) kept.delete(id);
  }
  if (voters.size === 0) throw invalid('the change would leave no voter');
  const next: ConfState = {
    voters: ascending(voters),
    votersOutgoing: ascending(outgoing),
    learners: ascending(learners),
    learnersNext: ascending(learnersNext),
    autoLeave: false,
  };
  return { conf: next, kept };
}
