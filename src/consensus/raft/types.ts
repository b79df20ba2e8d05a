/**
 * Types shared by all parts of Raft: entries, hard state, configuration, messages, `Ready` and
 * `LogStorage`. Names follow etcd-io/raft. The algorithm is from Ongaro's thesis (2014), cited by
 * section.
 */
import type { Raft } from './state.js';

/** A member's number within Raft, from 1. The caller maps it to a device. */
export type RaftId = number;
/** Counts from 1; 0 before the first election. */
export type Term = number;
/** Counts from 1; 0 is before the first entry. */
export type Index = number;

/** No member, as in "no leader known" or "no vote cast". */
export const NONE: RaftId = 0;

/** The data of a `confChange` entry is an encoded `ConfChange` (`confCodec.ts`), or empty. */
export type EntryType = 'normal' | 'confChange';

export interface RaftEntry {
  readonly term: Term;
  readonly index: Index;
  readonly type: EntryType;
  /** Empty for a term's first entry and for an entry that leaves a joint configuration. */
  readonly data: Uint8Array;
}

/**
 * State that must survive a crash, besides entries and snapshot. The stored commit index may lag.
 */
export interface HardState {
  readonly term: Term;
  /** The member voted for in `term`; `NONE` without a vote. */
  readonly vote: RaftId;
  readonly commit: Index;
}

/**
 * A configuration. If `votersOutgoing` isn't empty, it is joint and both majorities must agree
 * (thesis §4.3). Lists are ascending without duplicates. No member is both voter and learner. An
 * outgoing voter that will become a learner is in `learnersNext` until the joint configuration is
 * left.
 */
export interface ConfState {
  readonly voters: readonly RaftId[];
  readonly votersOutgoing: readonly RaftId[];
  readonly learners: readonly RaftId[];
  readonly learnersNext: readonly RaftId[];
  /** The leader leaves the joint configuration automatically once it is applied. */
  readonly autoLeave: boolean;
}

export interface ConfChangeSingle {
  /**
   * Makes a voter, makes a learner, or removes a member. `update` marks a changed address and has
   * no effect on quorums.
   */
  readonly type: 'voter' | 'learner' | 'remove' | 'update';
  /** `NONE` changes nothing. */
  readonly id: RaftId;
}

/**
 * A configuration change. `auto` uses a joint configuration only for several changes; without
 * changes, it leaves one. `implicit` and `explicit` always use a joint configuration. After
 * `explicit`, the application must leave it; otherwise the leader does.
 */
export interface ConfChange {
  readonly transition: 'auto' | 'implicit' | 'explicit';
  readonly changes: readonly ConfChangeSingle[];
  /** Data of the application, passed through unread. */
  readonly context: Uint8Array;
}

export interface SnapshotMetadata {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
}

export interface Snapshot {
  readonly metadata: SnapshotMetadata;
  /** Data of the application; may only refer to content that is fetched elsewhere. */
  readonly data: Uint8Array;
}

export type MessageType =
  | 'MsgProp'
  | 'MsgApp'
  | 'MsgAppResp'
  | 'MsgVote'
  | 'MsgVoteResp'
  | 'MsgPreVote'
  | 'MsgPreVoteResp'
  | 'MsgSnap'
  | 'MsgHeartbeat'
  | 'MsgHeartbeatResp'
  | 'MsgTransferLeader'
  | 'MsgTimeoutNow'
  | 'MsgReadIndex'
  | 'MsgReadIndexResp';

/** A message of any type. Fields that a type doesn't use are 0, empty, null or false. */
export interface Message {
  readonly type: MessageType;
  readonly to: RaftId;
  readonly from: RaftId;
  /** 0 for proposals and read requests. */
  readonly term: Term;
  /** MsgApp: term of the entry before `entries`. Votes: term of the candidate's last entry. */
  readonly logTerm: Term;
  /**
   * MsgApp: index of the entry before `entries`. MsgAppResp: last stored index, or the refused one.
   */
  readonly index: Index;
  readonly entries: readonly RaftEntry[];
  readonly commit: Index;
  readonly snapshot: Snapshot | null;
  readonly reject: boolean;
  /** Refused MsgAppResp: the largest index at which the logs may match, of term `logTerm`. */
  readonly rejectHint: Index;
  /** MsgVote: the leader asked for this election, so leader leases don't block it. */
  readonly transfer: boolean;
  /**
   * Heartbeats and their answers: the number of the last read of this term that the answer
   * confirms.
   */
  readonly reads: number;
  /** Reads: the caller's identifier of the request. */
  readonly context: Uint8Array;
}

export type Role = 'follower' | 'candidate' | 'leader' | 'preCandidate';

/** State that may be lost in a crash. */
export interface SoftState {
  readonly lead: RaftId;
  readonly role: Role;
}

/**
 * Answer to a read request: any state that has applied `index` may serve the read (thesis §6.4).
 */
export interface ReadState {
  readonly index: Index;
  readonly context: Uint8Array;
}

/**
 * Work for the driver. Do these steps in order, and pass no message, tick or proposal meanwhile:
 *
 * 1. Send the `messages` that `mayPrecedePersistence` allows, or keep them for step 3.
 * 2. Store `entries`, `snapshot` and `hardState`. New entries replace any stored at or after the
 * first one's index. With `mustSync`, wait until all this is durable.
 * 3. Send the other `messages`.
 * 4. Apply `snapshot`, then `committedEntries` in order. Call `applyConfChange` for each
 * configuration change that the application accepts.
 * 5. Call `advance()`.
 */
export interface Ready {
  /** Null unless changed. */
  readonly softState: SoftState | null;
  /** Null unless changed. */
  readonly hardState: HardState | null;
  readonly readStates: readonly ReadState[];
  readonly entries: readonly RaftEntry[];
  readonly snapshot: Snapshot | null;
  readonly committedEntries: readonly RaftEntry[];
  readonly messages: readonly Message[];
  /** If false, a crash may lose this `hardState`, which then differs only in the commit index. */
  readonly mustSync: boolean;
}

/**
 * Raft's synchronous read access to the stored log.
 * The log may only change as a `Ready` asks, and by compaction up to an applied index. An error
 * (such as an unreadable disk) passes through Raft and leaves the machine unusable.
 */
export interface LogStorage {
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Returns entries of [lo, hi) that fit `maxBytes` (see `entrySize`), but at least one. Returns
   * null if `lo` was compacted. Raft never asks beyond `lastIndex`.
   */
  entries(lo: Index, hi: Index, maxBytes: number): readonly RaftEntry[] | null;
  /** Returns the term for indexes in [firstIndex - 1, lastIndex], null for others. */
  term(index: Index): Term | null;
  /** First index that `entries` can return; without entries, the index after the snapshot. */
  firstIndex(): Index;
  lastIndex(): Index;
  /**
   * Returns the latest snapshot, at or after firstIndex - 1, or null if none is ready. It should be
   * as recent as the last applied entry: a new member refuses a snapshot taken before it joined.
   */
  snapshot(): Snapshot | null;
}

export interface RaftConfig {
  readonly id: RaftId;
  /**
   * Ticks without a leader before an election. The actual time is 1 to 2 times as long, chosen by
   * `random`.
   */
  readonly electionTick: number;
  /** Ticks between a leader's heartbeats. Must be less than `electionTick`; a tenth is best. */
  readonly heartbeatTick: number;
  readonly storage: LogStorage;
  /** Returns an integer in [0, below), uniformly distributed. */
  readonly random: (below: number) => number;
  /** Last index that the application has applied durably. If 0 or missing, the snapshot's index. */
  readonly applied?: Index;
  /** Size limit of the entries in one MsgApp; a single larger entry is still sent. */
  readonly maxSizePerMsg?: number;
  /** Size limit of the committed entries in one `Ready`. */
  readonly maxCommittedSizePerReady?: number;
  /** Size limit of a leader's uncommitted payloads; beyond it, proposals are dropped. */
  readonly maxUncommittedSize?: number;
  /** Limits of the unanswered MsgApps to one member: their number and payload size. */
  readonly maxInflightMsgs?: number;
  readonly maxInflightBytes?: number;
  /** Thesis §9.6 and §6.2. On by default; conformance cases may turn them off. */
  readonly preVote?: boolean;
  readonly checkQuorum?: boolean;
  /** Makes followers refuse proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding?: boolean;
  /** Receives each step of the machine, for tests that compare it with a specification. */
  readonly onStep?: (raft: Raft, step: RaftTraceEvent) => void;
}

/** Result of a step. Unless it is `ok`, nothing has changed. */
export type StepResult = 'ok' | DropReason | 'unknownMember';

/** Reason why a proposal or read was dropped; the caller may try again. */
export type DropReason =
  | 'noLeader'
  | 'notForwarded'
  | 'transferring'
  | 'uncommittedFull'
  | 'tooManyReads';

export type RaftTraceEvent =
  | 'InitState'
  | 'BecomeCandidate'
  | 'BecomeFollower'
  | 'BecomeLeader'
  | 'Commit'
  | 'Ready'
  | { readonly sent: Message }
  | { readonly received: Message }
  | { readonly appended: readonly RaftEntry[] }
  | { readonly proposed: ConfChange }
  /** The configuration that is about to become active. */
  | { readonly activated: ConfState };
