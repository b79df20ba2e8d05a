/**
 * The state of a Raft member, as mutable data for the functions in this folder. `step.ts` calls
 * them. Code outside the folder only reads it.
 */
import type { RaftLog } from './log.js';
import type { ReadIndexQueue } from './reads.js';
import type { ProgressTracker } from './tracker.js';
import type {
  RaftConfig,
  HardState,
  Index,
  RaftId,
  Message,
  ReadState,
  Role,
  SoftState,
  Term,
} from './types.js';

/** The configuration with defaults filled in. */
export type Settings = Required<Omit<RaftConfig, 'applied' | 'onStep'>> &
  Pick<RaftConfig, 'onStep'>;

export interface Raft {
  readonly id: RaftId;
  readonly settings: Settings;
  readonly log: RaftLog;

  term: Term;
  vote: RaftId;
  role: Role;
  lead: RaftId;
  tracker: ProgressTracker;

  /** Messages to other members, sent with the next `Ready` (but see `mayPrecedePersistence`). */
  messages: Message[];
  /**
   * Messages that wait until the entries unstable at their creation are durable. They may address
   * this member itself.
   */
  messagesAfterAppend: Message[];
  readStates: ReadState[];

  /** Ticks since the election began or, for followers, since the last message from the leader. */
  electionElapsed: number;
  heartbeatElapsed: number;
  /** Drawn again from [electionTick, 2 * electionTick) whenever the role or term changes. */
  randomizedElectionTimeout: number;

  /** Leader only: the member that leadership is being transferred to (thesis §3.10). */
  leadTransferee: RaftId;
  /**
   * Leader only: any unapplied configuration change is at or before this index. Only one may be
   * pending.
   */
  pendingConfIndex: Index;
  /** Leader only: payload size of the uncommitted entries, as a lower bound. */
  uncommittedSize: number;
  reads: ReadIndexQueue;
  /** Leader only: read requests received before the first commit of its term. */
  earlyReads: Message[];
}

export function hardStateOf({ term, vote, log }: Raft): HardState {
  return { term, vote, commit: log.committed };
}

export function softStateOf({ lead, role }: Raft): SoftState {
  return { lead, role };
}

/** Returns true if this member may become leader: a voter without an unapplied snapshot. */
export function isPromotable({ id, tracker, log }: Raft): boolean {
  const own = tracker.progress.get(id);
  return own !== undefined && !own.isLearner && log.unstable.snapshot === null;
}
