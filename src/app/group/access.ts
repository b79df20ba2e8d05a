/**
 * The ways in which a repository takes part in its consensus group: as the only voter (`alone.ts`),
 * as one of several (`member.ts`), or by asking voters elsewhere (`remote.ts`). `Group` tries them
 * in this order, so its callers needn't know which one applies.
 */
import type { GroupStatus } from '../../consensus/driver/decider.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';

/** Each method returns null if the repository can't take part in this way now. */
export interface GroupAccess {
  /**
   * Settles requests and returns their outcomes from this copy's ledger. Throws if an outcome stays
   * unknown.
   */
  submit(requests: readonly SignedRequest[], timeoutMs: number): Promise<readonly Settled[] | null>;
  /**
   * Updates this copy's ledger to everything that is committed now, and returns its last index. Ends
   * expired claims.
   */
  read(timeoutMs: number, options?: ReadOptions): Promise<number | null>;
  status(timeoutMs: number): Promise<GroupStatus | null>;
  /** Returns signatures by a majority whose ledgers agree with this copy's. Throws `no_quorum`. */
  attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[] | null>;
}

export interface ReadOptions {
  /**
   * Asks others even if this device has no right here. A folder on this machine may answer, and its
   * ledger tells what became of a request that was made under an earlier right.
   */
  readonly withoutRight?: boolean;
}
