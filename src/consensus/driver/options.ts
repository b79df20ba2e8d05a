/** Everything that a group member needs from its caller. */
import type { Signer } from '../../core/model/crypto.js';
import type { Clock, Rng, Storage } from '../../core/ports.js';
import type { RaftConfig } from '../raft/types.js';
import type { SettledEntry } from '../ledger/ledgerIndex.js';
import type { ExpiredClaim } from './leases.js';
import type { Ledger } from '../ledger/ledger.js';
import type { Member, MemberId, SignedRequest } from '../strong/types.js';

/**
 * Counts the records of the write-ahead log, outside of its file. A file that was cut or replaced by
 * an older one looks whole, and only this count shows the loss.
 */
export interface WalRecordCounter {
  /** -1 if nothing was noted. */
  readonly last: () => number;
  readonly note: (count: number) => void;
}

export interface MemberOptions {
  readonly id: MemberId;
  /** The ledger, opened for writing. */
  readonly ledger: Ledger;
  readonly storage: Pick<Storage, 'read' | 'append' | 'replace'>;
  readonly records?: WalRecordCounter;
  /** True if the ledger and the write-ahead log come from a snapshot, however whole they look. */
  readonly isRestored?: boolean;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly signer: Signer;
  /** Length of a Raft tick in milliseconds. */
  readonly tickMs: number;
  /** Sends a frame to another member, or drops it. Never throws. */
  readonly send: (to: Member, frame: Uint8Array) => void;
  /** Leader only: creates signed requests that end these expired claims. */
  readonly expire: (expired: readonly ExpiredClaim[]) => readonly SignedRequest[];
  /** Leader only: decides whether to propose a request forwarded by another member. */
  readonly admits: (signed: SignedRequest) => boolean;
  /** Called with settled entries in log order, once they are in the ledger. */
  readonly settled: (settled: readonly SettledEntry[]) => void;
  /**
   * Called when the member stops for good, because the disk failed or the group contradicts the
   * ledger.
   */
  readonly failed: (error: unknown) => void;
  /** Overrides Raft's limits, or traces its steps. For simulations. */
  readonly raft?: Pick<RaftConfig, 'maxSizePerMsg' | 'maxInflightMsgs' | 'onStep'>;
}
