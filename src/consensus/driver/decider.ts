/**
 * Interfaces to a consensus group: `DeciderConnection` for the caller, `Decider` for the member or relay
 * that answers. Also the group's status.
 */
import type { Attestation, Inquiry, SignedRequest } from '../strong/types.js';
import type { GroupStatus, MemberStatus } from './rpcMessages.js';

export type { GroupStatus, MemberStatus };

/** A group as its callers see it. */
export interface DeciderConnection {
  /**
   * Submits requests. Resolves once all outcomes are certain, with the index of the last entry that
   * decides one. The other side's ledger holds the entries up to there.
   *
   * Throws `unknown_outcome` if the requests may still be accepted. After any other `WnError`, they
   * had no effect.
   */
  submit(requests: readonly SignedRequest[], timeoutMs: number): Promise<number>;
  /**
   * Resolves once the other side's ledger holds everything that was certain at the time of the
   * call.
   */
  refresh(timeoutMs: number): Promise<number>;
  /**
   * Returns the records after an entry, in the format of `Ledger.take`; an empty list at the end.
   */
  records(after: number, timeoutMs: number): Promise<readonly Uint8Array[]>;
  status(timeoutMs: number): Promise<GroupStatus>;
  /** Returns the voters' attestations that this end can get; they may be fewer than a majority. */
  attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[]>;
  close(): Promise<void>;
}

/** The timeout for an answer, and how many more members may forward the question. */
export interface CallOptions {
  readonly timeoutMs: number;
  readonly hops: number;
}

/** A group as the answering side sees it. Throws the same errors as `DeciderConnection`. */
export interface Decider {
  submit(requests: readonly SignedRequest[], terms: CallOptions): Promise<number>;
  refresh(terms: CallOptions): Promise<number>;
  records(after: number): Promise<readonly Uint8Array[]>;
  status(terms: CallOptions): Promise<GroupStatus>;
  attest(inquiry: Inquiry, terms: CallOptions): Promise<readonly Attestation[]>;
}
