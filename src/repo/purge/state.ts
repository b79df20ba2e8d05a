/** The parts of a replica that purges work on, and the port to its ledger. */
import type { Commit } from '../../core/model/commit.js';
import type { NodeId, WorkspaceId } from '../../core/model/ids.js';
import type { PurgeScope, StandInListing } from '../../core/model/purge.js';
import type { StrongChange } from '../../core/model/strong.js';
import type { Storage } from '../../core/ports.js';
import type { BlobRef, Blobs } from '../blobs/blobs.js';
import type { BlobWrite } from '../blobs/wanted.js';
import type { Fold } from '../fold/fold.js';
import type { History } from '../history/history.js';
import type { AcceptedOrder, PurgeOrders } from '../history/purgeOrders.js';
import type { Tables } from '../index/tables.js';
import type { Authority } from '../rights/authority.js';

export interface PurgeState {
  readonly ws: WorkspaceId;
  readonly genesis: Commit | null;
  readonly purges: PurgeOrders;
  readonly history: History;
  readonly fold: Fold;
  readonly authority: Authority;
  readonly blobs: Blobs;
  readonly tables: Tables;
  readonly ports: {
    readonly storage: Storage;
    readonly strong: (
      after: number,
      genesis: Commit,
    ) => Promise<{ readonly changes: readonly StrongChange[] }>;
  };
}

export interface PurgeStateWithLedger extends PurgeState {
  purgeLedger(): Promise<PurgeLedgerPort>;
  readonly beforeOrder?: (nodes: ReadonlySet<NodeId>) => Promise<void>;
}

/** The part of a purge that needs the consensus code. */
export interface PurgeLedgerPort {
  /** Checks a receipt and its author's right. Throws `invalid`. */
  readOrder(receipt: Uint8Array): Promise<ReceivedOrder>;
  /** True if two valid orders may be of different logs, so that each author lacked the other's. */
  mayHaveDiverged(receipt: Uint8Array, other: Uint8Array): boolean;
  receiptOf(index: number): Promise<Uint8Array>;
  /** What an order with this scope must list for the entries here. */
  listings(scope: PurgeScope): Promise<readonly StandInListing[]>;
  /** The records that recoveries have dropped from this ledger. */
  lostRecords(): Promise<readonly Uint8Array[]>;
  /** The large files in this device's undecided requests, and in `lostRecords`. Throws `invalid`. */
  blobWritesBesideLedger(): Promise<readonly BlobWrite[]>;
  /** The large files that these records ask to give to purged worknodes. */
  purgedBlobRefsIn(records: readonly Uint8Array[]): readonly BlobRef[];
  /** Erases the ledger's folder. False if a voter is using it, or if it lacks an order's entry. */
  erase(): Promise<boolean>;
  /** Puts this ledger's stand-ins into the records after an entry. Keeps the other objects. */
  eraseRecords(after: number, records: readonly Uint8Array[]): Promise<readonly Uint8Array[]>;
}

export interface ReceivedOrder extends AcceptedOrder {
  readonly standIns: readonly StandInListing[];
}
