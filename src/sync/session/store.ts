/**
 * The interface between a sync session and a replica. Sessions call the synchronous queries
 * directly. Only the driver calls the methods that return promises.
 */
import type { CommitId, DeviceId, Epoch, WorkspaceId } from '../../core/model/ids.js';
import type { Succession } from '../../core/model/successions.js';
import type { DecidingStorage, StrongForkStore, StrongRecordBatch } from '../../repo/strong/api.js';
import type {
  AdvertisedLogHead,
  Chunk,
  CommitRun,
  IngestResult,
  RejectedRun,
} from '../../repo/history/api.js';
import type { ForkRepair } from '../../repo/forkRepair.js';
import type { LogKey } from '../../repo/log/api.js';
import type { HeadsVector } from './headsVector.js';
import type { ChunkReservations } from './chunkReservations.js';
import type { CommitSources } from './commitSources.js';
import type { KnownDamage } from '../../repo/damage/record.js';
import type { ErasureState } from '../../repo/purge/api.js';
import type { DeclinedChunks, OldVersionStore } from '../../repo/upkeep/api.js';
import type { Deflate } from '../../core/ports.js';

export type { Chunk, AdvertisedLogHead, IngestResult, RejectedRun, CommitRun };

/**
 * Sync checkpoint: saved after a successful session, so that the next one exchanges only
 * differences.
 */
export interface Checkpoint {
  /** The protocol version used. The next session refuses a lower one. */
  readonly version: number;
  /** The credential that the peer showed. */
  readonly credential: Uint8Array;
  /** Commits that both sides hold at least. */
  readonly have: HeadsVector;
}

export type AdmissionVerdict =
  | { readonly ok: true }
  /** With `mayBeMember`, an entry that this copy lacks may have given the peer its right. */
  | { readonly ok: false; readonly why: string; readonly mayBeMember?: boolean };

/** The strong log as seen by a session, which doesn't interpret its records. */
export interface StrongLogStore {
  /** Call this before an exchange, so that `index` leaves out entries that are damaged or lost. */
  prepare?(): Promise<void> | undefined;
  /** Missing if the store doesn't compare its log with the peer's. */
  readonly forks?: StrongForkStore;
  /** Index of the last entry held here; null if entries can't be stored yet. */
  index(): number | null;
  /** Returns the recoveries that the consensus group has gone through. */
  successions(): readonly Succession[];
  /** The storage that decides; null if voters do. */
  storage?(): DecidingStorage | null;
  /** The version of the format that a peer must read. Moves, purges and upgrades raise it. */
  format?(): number | null;
  /** Returns some of the records after an entry, in the format of `take`; none at the end or at `upTo`. */
  read(after: number, upTo?: number): Promise<StrongRecordBatch>;
  /**
   * Verifies, stores and applies records; durable when resolved. Returns the number of new entries
   * and the index of the last one. Throws `invalid` for records that no honest peer sends, and
   * `damage` if they contradict the log held here. With `isWithoutCommits`, the sender's commits
   * don't come with the records, or some were refused. This then stops before an entry that rests
   * on a missing commit. Entries that a storage has ordered count only if `isSource` says that they
   * come from there.
   */
  take(
    after: number,
    records: readonly Uint8Array[],
    isWithoutCommits?: boolean,
    isSource?: (storage: { readonly seat: string }) => boolean,
  ): Promise<{ readonly count: number; readonly upTo: number }>;
}

export interface SyncStoreQueries {
  readonly deflate: Deflate;
  /** Missing if there is no strong log. */
  readonly strong?: StrongLogStore | undefined;
  readonly workspace: WorkspaceId;
  readonly device: DeviceId;
  /** True for an anchor, on which other copies may rely for old versions of large files. */
  readonly keepsAllVersions?: boolean;
  readonly omitsFolders?: boolean;
  /** Missing if the store skips no old versions, and vouches for none. */
  readonly oldVersions?: OldVersionStore;
  /** True if the store takes neither commits nor entries of the strong log. */
  readonly takesOnlyChunks?: boolean;
  /** Missing if the store can't repair forks. */
  readonly forks?: ForkRepair;
  readonly knownDamage?: KnownDamage;
  erasureState?(): ErasureState;
  /** Looks for the cause in this copy, after the peer has refused commits. */
  checkRefused?(refused: readonly RejectedRun[]): void;
  have(): readonly AdvertisedLogHead[];
  /** `have` as a vector, from a store that can make it without walking all logs. */
  vector?(): HeadsVector;
  /** The heads up to which `since` may yield runs. Unlike `vector`, it includes logs under repair. */
  offered?(): HeadsVector;
  /**
   * Returns the commits held at one position: none if it is beyond the log's end, several if the
   * log is forked.
   */
  headsAt(dev: DeviceId, epoch: Epoch, seq: number): readonly CommitId[];
  /**
   * Yields everything held at the time of the call beyond `have`, in causal order. The commits are
   * read lazily, while others may arrive.
   *
   * Runs end at a signature. They should have about `SYNC_RUN_BYTES_TARGET` and never exceed
   * `SYNC_RUN_BYTES_MAX` or `SYNC_RUN_COMMITS_MAX`. An entry of `have` with an unknown head beyond
   * the log's end covers the whole log. Throws `damage`, unless `stopsAtDamage`.
   *
   * A store with `offered` takes `among`: it then looks only at those logs, and stops at damage.
   */
  since(
    have: readonly AdvertisedLogHead[],
    stopsAtDamage?: boolean,
    among?: readonly LogKey[],
  ): Iterable<CommitRun>;
  /** Like `since`, with the commits that wait for an entry of the strong log. Null if none waits. */
  sinceWithWaiting?(have: HeadsVector): Iterable<CommitRun> | null;
  /** The number of stored commits that can't be used yet. */
  pendingCommits?(): number;
  /** The first such commit of each log. */
  firstPending?(): readonly AdvertisedLogHead[];
  /** The number of folded commits in a log from this one on. Zero if it isn't stored here. */
  countFoldedFrom?(first: AdvertisedLogHead): number;
  /** Tells the store the peer's heads, so that it can show how much is left to receive. */
  expect?(theirs: readonly AdvertisedLogHead[]): void;
  /**
   * Returns up to `limit` hashes (hex, 32 bytes) of chunks that current content refers to and that
   * are missing.
   */
  blobsWanted(limit: number): readonly string[];
  /** Those of the wanted chunks that shouldn't wait for a large file. */
  smallBlobsWanted?(): readonly string[];
  /** Like `blobsWanted`, without the chunks for which there is no room. Null if all fit. */
  blobsThatFit?(limit: number): readonly string[] | null;
  /** The wanted chunks for which there is no room. Null if all fit. */
  declinedBlobs?(): DeclinedChunks | null;
  /** The result may be part of `buffer`. */
  readBlob(hash: string, buffer?: Uint8Array): Uint8Array | null;
  /** Null if the chunk goes raw, or is missing. With `bases`, a delta uses only those. */
  readForm?(hash: string, bases: ReadonlySet<string> | null): Uint8Array | null;
  /** The length of a stored chunk's chain. It is above that of each of its bases. */
  deltasOfBlob?(hash: string): number;
  /** Stored chunks of the files that lack `wanted`, which a peer may use as bases. */
  similarBlobs?(wanted: ReadonlySet<string>): readonly string[];
  holdsBlob(hash: string): boolean;
  /** True for a peer that gets all chunks from the other anchors, too. */
  isAnchor?(peer: DeviceId): boolean;
  /** Returns the credential of this device: its capability's id and chain. */
  credential(): Uint8Array;
  /** Checks a peer's credential. `device` is the one proven by the transport, or null. */
  admit(device: DeviceId | null, credential: Uint8Array): AdmissionVerdict;
  /** Returns the checkpoint of the last successful sync with this peer, or null. */
  checkpoint(peer: DeviceId): Checkpoint | null;
}

export interface SyncStore extends SyncStoreQueries {
  /** Set if several exchanges share the replica. */
  readonly downloads?: ChunkReservations;
  readonly uploads?: ChunkReservations;
  readonly sources?: CommitSources | undefined;
  /** Resolves when no other exchange writes, so that the queries show only what is on disk. */
  betweenWrites?(): Promise<void>;
  /**
   * Verifies and stores runs; durable when resolved. Throws only for faults of this side, such as a
   * full disk.
   */
  ingest(runs: readonly CommitRun[]): Promise<IngestResult>;
  /**
   * Stores chunks that match their hash; durable when resolved. Returns the number of chunks that
   * don't.
   */
  writeBlobs(chunks: readonly Chunk[]): Promise<number>;
  /** Saves a peer's checkpoint. It needn't be durable: losing it costs one more round trip. */
  remember(peer: DeviceId, checkpoint: Checkpoint): void;
}

/** The queries needed to write a bundle. */
export interface BundleSource extends Pick<
  SyncStoreQueries,
  'workspace' | 'since' | 'readBlob' | 'strong'
> {
  /** Yields hashes of held chunks that commits beyond `have` and the strong log refer to. */
  blobsSince(have: readonly AdvertisedLogHead[]): AsyncIterable<string> | Iterable<string>;
}
