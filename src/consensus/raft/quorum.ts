/**
 * Majorities, and pairs of them for joint consensus (thesis §4.3). An empty set of voters agrees to
 * everything, so the empty outgoing half of a simple configuration has no effect.
 */
import type { Index, RaftId } from './types.js';

type Voters = readonly RaftId[];
/** Returns the last index that a member has acknowledged; undefined if unknown. */
export type AckedIndexLookup = (id: RaftId) => Index | undefined;

/** Incoming and outgoing voters. The outgoing list is empty unless the configuration is joint. */
export interface Quorum {
  readonly voters: Voters;
  readonly votersOutgoing: Voters;
}

export type VoteResult = 'pending' | 'lost' | 'won';

/** Returns the largest index acknowledged by a majority; infinity without voters. */
export function majorityCommitted(voters: Voters, acked: AckedIndexLookup): Index {
  if (voters.length === 0) return Infinity;
  const indexes = voters.map((id) => acked(id) ?? 0).sort((a, b) => a - b);
  return indexes[Math.floor((voters.length - 1) / 2)] ?? 0;
}

/** Returns the largest index acknowledged by both majorities. */
export function quorumCommitted(
  { voters, votersOutgoing }: Quorum,
  acked: AckedIndexLookup,
): Index {
  return Math.min(majorityCommitted(voters, acked), majorityCommitted(votersOutgoing, acked));
}

export function majorityVote(voters: Voters, votes: ReadonlyMap<RaftId, boolean>): VoteResult {
  if (voters.length === 0) return 'won';
  const needed = Math.floor(voters.length / 2) + 1;
  const granted = voters.filter((id) => votes.get(id) === true).length;
  const missing = voters.filter((id) => !votes.has(id)).length;
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

export function quorumVote(quorum: Quorum, votes: ReadonlyMap<RaftId, boolean>): VoteResult {
  const incoming = majorityVote(quorum.voters, votes);
  const outgoing = majorityVote(quorum.votersOutgoing, votes);
  if (incoming === outgoing) return incoming;
  return incoming === 'lost' || outgoing === 'lost' ? 'lost' : 'pending';
}
