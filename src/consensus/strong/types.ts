/**
 * Types shared by all parts of strong commits: groups, requests, outcomes, certificates, receipts
 * and ledger records. docs/design/consensus.md describes the formats. `../raft/types.ts` has the
 * types of Raft.
 */
import type { EncodedSignedCap, SignedCap } from '../../caps/cap.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { CapId, DeviceId, NodeId, WorkspaceId } from '../../core/model/ids.js';
import type { Action, MembershipChange, Expectation } from './actions.js';
import type { Certificate, Vote } from './certificate.js';
import type { Configuration, Member } from './configuration.js';
import type { Leaf, StrongEntry } from './entry.js';
import type { Attestation, FreshnessInquiry } from './fresh.js';
import type { Effect, EntryOutcome, RefusedTransaction, Winner } from './outcome.js';
import type { RosterState } from './rosterState.js';

// These types are derived from their codecs, so they are defined next to them.
export type {
  Action,
  Attestation,
  EncodedSignedCap,
  Certificate,
  MembershipChange,
  Configuration,
  Effect,
  Expectation,
  FreshnessInquiry,
  Member,
  EntryOutcome,
  RefusedTransaction,
  StrongEntry,
  Vote,
  Winner,
};

/** 32 bytes, hex: `H("wn/strong/1", ws)`. */
export type GroupId = string;
/** 32 bytes, hex: `H("wn/request/1", request)`. */
export type RequestId = string;
/**
 * 8 bytes, hex: identifies a data directory that may vote. The founder's is the epoch of genesis.
 */
export type Seat = string;
/** A member's number in the group, also used by Raft. Counts from 1 and is never reused. */
export type MemberId = number;
/** The index of the entry that made a claim. */
export type ClaimEntryIndex = number;

/** The consensus settings in a workspace's first commit. */
export interface GenesisSettings {
  readonly ws: WorkspaceId;
  readonly creator: DeviceId;
  readonly seat: Seat;
  /** The recovery key, if genesis names one. */
  readonly recovery: DeviceId | null;
  /** Canonical bytes of the genesis commit's header, whose hash is `ws`. */
  readonly header: Uint8Array;
}

/** What the checks of signatures and rights need to know about a group (see `group.ts`). */
export interface GroupIdentity {
  readonly id: GroupId;
  readonly ws: WorkspaceId;
  /** The root worknode. */
  readonly root: NodeId;
  /** The root capabilities, where every chain starts. */
  readonly roots: readonly SignedCap[];
  /** The first configuration, with index 0 and the founder as only voter. */
  readonly first: Configuration;
  readonly roster: RosterState;
}

/** One worknode on the path from the root, with the data that its id is computed from. */
export interface CreationStep {
  readonly device: DeviceId;
  /** 16 bytes. */
  readonly salt: Uint8Array;
  readonly index: number;
}

export interface Request {
  readonly group: GroupId;
  readonly author: DeviceId;
  /** The capability that the author uses. */
  readonly cap: CapId;
  /** Its chain without the root, ending with `cap`; empty for a root capability. */
  readonly caps: readonly EncodedSignedCap[];
  readonly hlc: Hlc;
  /** 16 random bytes. */
  readonly nonce: Uint8Array;
  /** For each named worknode, the path from the root's child down to it. The root needs none. */
  readonly creationSteps: readonly (readonly CreationStep[])[];
  readonly actions: readonly Action[];
  readonly expects: readonly Expectation[];
  /** The transactions, decided separately and in order; missing if the request is a single one. */
  readonly transactions?: readonly TransactionSize[];
}

/**
 * How many of a request's actions and expectations belong to one transaction. They follow those of
 * the previous transaction.
 */
export interface TransactionSize {
  readonly actions: number;
  readonly expects: number;
}

/** A request with its signature, as sent and stored in entries (see `request.ts`). */
export interface SignedRequest {
  readonly bytes: Uint8Array;
  /** Its position among the requests signed together. */
  readonly leaf: number;
  readonly leaves: number;
  readonly siblings: readonly Uint8Array[];
  readonly sig: Uint8Array;
}

/** A `recovery` or `move` is only in the ledger, never in Raft's log. */
export type StrongEntryType = 'normal' | 'confChange' | 'recovery' | 'move';

/**
 * Reasons for a rejection. The names are hashed (format), so never rename one or change its
 * meaning.
 */
export const REJECTION_REASONS = [
  /** The entry is malformed for this version, or exceeds a limit. */
  'malformed',
  /** The entry's time is before the previous entry's. */
  'time',
  /** The request doesn't fit the entry's type. */
  'type',
  'signature',
  'group',
  /** The request's timestamp is more than 24 h before the entry's time. */
  'stale',
  /** The request's timestamp is more than 2 minutes after the entry's time. */
  'ahead',
  /**
   * The request may be a repeat: requests of its author with the same or a later timestamp were
   * forgotten.
   */
  'forgotten',
  /** The capability isn't valid at the entry's time, or belongs to another device. */
  'capability',
  /** The capability doesn't give the right for this worknode. */
  'right',
  /** The request doesn't prove the location of a worknode. */
  'home',
  /**
   * The next four are failed expectations. `index`: another entry made the field's last write.
   * `value`: the field has another value. `owned`: the field was expected to be unowned. `fenced`:
   * the token isn't that of the current claim.
   */
  'index',
  'value',
  'owned',
  'fenced',
  'deleted',
  /** The worknode to create exists already. */
  'exists',
  /** All candidates of the claim are taken. */
  'claimed',
  /** The field to release isn't owned. */
  'unowned',
  /**
   * The author may not renew or end this claim. Renewing is for its owner, ending also for an
   * administrator, and expiring for a voter.
   */
  'owner',
  /** A configuration change is in progress. */
  'joint',
  /**
   * The configuration change names a member that doesn't exist, exists already, or isn't allowed.
   */
  'member',
  /** The group has reached its size limit. */
  'full',
  /** The rules of the roster refuse the changes, or the roster has changed since they were signed. */
  'roster',
] as const;

export type RejectionReason = (typeof REJECTION_REASONS)[number];

/** Proof that a certificate covers an entry and its outcome. */
export interface Proof {
  readonly entry: StrongEntry;
  /** The previous entry's hash. */
  readonly prev: Uint8Array;
  readonly outcome: EntryOutcome;
  /** The hashes of the entry and its outcome, which form the tree's leaf. */
  readonly leaf: Leaf;
  /** Inclusion path in the tree of `certificate.index` leaves. */
  readonly siblings: readonly Uint8Array[];
  readonly certificate: Certificate;
}

/** A proof that can be verified with only the workspace's id or a pinned configuration. */
export interface Receipt {
  readonly group: GroupId;
  /** Header of the genesis commit; its hash is the workspace's id. */
  readonly genesis: Uint8Array;
  readonly proof: Proof;
  /** Proofs of all configuration changes up to that of `proof.certificate`, in order. */
  readonly history: readonly Proof[];
  /** Null if the receipt doesn't prove that the outcome was the latest. */
  readonly fresh: FreshnessProof | null;
}

/** Proof that the receipt's entry was the worknode's last change when the nonce arrived. */
export interface FreshnessProof {
  readonly inquiry: FreshnessInquiry;
  /** Proofs of the configuration changes since the receipt's. */
  readonly history: readonly Proof[];
  readonly signatures: readonly Pick<Attestation, 'member' | 'index' | 'sig'>[];
}

/** A record of `strong/log`, as stored and exchanged in a sync. */
export type LedgerRecord =
  | { readonly record: 'entry'; readonly entry: StrongEntry }
  | { readonly record: 'certificate'; readonly certificate: Certificate };
