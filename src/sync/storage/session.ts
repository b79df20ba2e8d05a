/** State that all parts of one exchange with a storage share. */
import { WnError } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import type { DeviceId } from '../../core/model/ids.js';
import type {
  CacheFile,
  Clock,
  Deflate,
  FileStorage,
  NamedBytes,
  Rng,
  StoredFile,
  StoredTags,
} from '../../core/ports.js';
import type { CommitRun } from '../session/store.js';
import type { HealingOptions } from './heal.js';
import type { KnownSegment, KnownStorageState } from './memory.js';
import { workspaceFolderName, segmentName, writerFolderName, type SegmentRange } from './names.js';
import { OwnSegmentCache } from './ownSegments.js';
import { fetchSegment, type SegmentOrFailure } from './reading.js';
import { sealSegment, unsealSegment, type CommitSpan, type Segment } from './segment.js';
import type { SlotOptions } from './slots.js';
import type { StartingPointOptions } from './startingPoints.js';
import type { StorageSyncReplica } from './writing.js';
import { semaphore } from '../../core/pool.js';
import { chunkIdsIn } from './storedChunks.js';
import type { ChunkShare } from '../session/chunkReservations.js';

/** A file that can't be opened is read again this often. Afterwards, only once it has changed. */
const STORED_FILE_TRIES_MAX = 5;
const STORAGE_REQUESTS_AT_ONCE_MAX = 16;
const COLLISION = 'name_taken';

export interface StorageSyncInputs {
  readonly storage: FileStorage;
  readonly store: StorageSyncReplica;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly rng: Rng;
  readonly deflate: Deflate;
  /**
   * A value that tells this copy from the device's other copies, which write other folders. It
   * changes when the exchange brings commits of a clone.
   */
  readonly mark: () => string;
  /** The workspace's name, for devices that clone it. */
  readonly name: () => string;
  /** Devices and tickets that may read the workspace; none before the genesis commit is here. */
  readonly readers: () => readonly DeviceId[];
  /** False for a device of whose rights this copy has never heard. */
  readonly isKnown: (device: DeviceId) => boolean;
  /** True for a runner that has committed nothing. It writes only commits that the storage lacks. */
  readonly isSilent?: boolean;
  readonly isRunner?: boolean;
  /** True for a copy that doesn't want the current content of every file. */
  readonly skipsSomeFiles?: boolean;
  /** Whether to look for wanted chunks even in segments whose chunks aren't known. */
  readonly searchesAll?: boolean;
  /** Takes no commits or entries. A later pull reads the new segments again. */
  readonly onlyChunks?: boolean;
  /** Moves no chunks, and reads no large segment. Commits then name their chunks as absent. */
  readonly skipsLargeFiles?: boolean;
  /** Set if other exchanges may be fetching chunks. */
  readonly downloads?: ChunkShare;
  /** Whether the log of these commits will probably get no more. */
  readonly hasEnded: (span: CommitSpan) => boolean;
  readonly seed: () => Promise<Uint8Array>;
  readonly signer: () => Promise<Signer>;
  readonly memory: KnownStorageState;
  /** Stores what is known now, so that an interrupted exchange can resume. */
  readonly keep: (memory: KnownStorageState) => Promise<void>;
  /** Keeps this copy's newest segments. */
  readonly own: CacheFile;
  readonly signal?: AbortSignal;
  /** Without this, the entries in slots aren't taken. */
  readonly slots?: SlotOptions;
  readonly healing?: HealingOptions;
  readonly startingPoints?: StartingPointOptions | undefined;
}

export class StorageSession {
  memory: KnownStorageState;
  /** The workspace's folder in the storage. */
  readonly folder: string;
  readonly own: OwnSegmentCache;
  private readonly inTurn = semaphore(STORAGE_REQUESTS_AT_ONCE_MAX);
  private ownFolder: { readonly mark: string; readonly name: string } | null = null;
  private readonly faults = new Set<unknown>();

  constructor(readonly given: StorageSyncInputs) {
    const { store, memory } = given;
    this.memory = memory;
    this.folder = workspaceFolderName(store.workspace);
    this.own = new OwnSegmentCache(given.own);
  }

  /** This copy's folder within `folder`. */
  get self(): string {
    const [{ workspace, device }, mark] = [this.given.store, this.given.mark()];
    if (this.ownFolder?.mark !== mark)
      this.ownFolder = { mark, name: writerFolderName(workspace, device, mark) };
    return this.ownFolder.name;
  }

  /**
   * Runs a storage request with limited concurrency. Records its error, so that `isFault` can tell
   * errors of the storage from local ones.
   */
  request<T>(work: (storage: FileStorage) => Promise<T>): Promise<T> {
    const { storage, signal } = this.given;
    return this.inTurn(async () => {
      try {
        if (signal?.aborted === true) throw new WnError('interrupted', 'interrupted');
        return await work(storage);
      } catch (error) {
        this.faults.add(error);
        throw error;
      }
    });
  }

  isFault(error: unknown): error is WnError {
    return error instanceof WnError && this.faults.has(error);
  }

  /** For a change that a device may lack the right for. Returns false if the storage fails. */
  async attempt(work: (storage: FileStorage) => Promise<unknown>): Promise<boolean> {
    try {
      await this.request(work);
      return true;
    } catch (error) {
      if (!this.isFault(error) || error.code === 'interrupted') throw error;
      return false;
    }
  }

  /** Stores segments under names that a clone of this copy may take first. See `isCollision`. */
  putNew(files: readonly NamedBytes[]): Promise<StoredTags> {
    return this.request((storage) =>
      storage.put(files, 'new').catch((cause: unknown) => {
        if (!(cause instanceof WnError) || cause.code !== 'exists') throw cause;
        throw new WnError('unreachable', 'a clone of this copy is uploading at the same time', {
          safe: 'nothing is lost',
          hint: 'run the same command again',
          details: { reason: COLLISION, name: cause.details['name'] },
          cause,
        });
      }),
    );
  }

  /** True if `putNew` has found a name taken. */
  isCollision(error: unknown): error is WnError {
    return this.isFault(error) && error.details['reason'] === COLLISION;
  }

  async keep(changes: Partial<KnownStorageState>): Promise<void> {
    this.memory = { ...this.memory, ...changes };
    await this.given.keep(this.memory);
  }

  nameOf(part: SegmentRange): string {
    return segmentName(this.folder, part);
  }

  /** Returns the file, and what to remember once it is stored. `key` is in hex. */
  async seal(
    segment: Segment,
    part: SegmentRange,
    key: string,
  ): Promise<{ readonly file: readonly [string, Uint8Array]; readonly known: KnownSegment }> {
    const name = this.nameOf(part);
    const bytes = await sealSegment(segment, name, Buffer.from(key, 'hex'), this.given);
    const { spans, strong, replaces } = segment;
    const chunks = chunkIdsIn(segment.frames);
    const known = { ...part, tag: null, size: bytes.byteLength, spans, strong, chunks };
    return { file: [name, bytes], known: { ...known, ...(replaces && { replaces }) } };
  }

  /** `onFile` gets the file as it is stored. */
  fetch(part: SegmentRange, onFile?: (bytes: Uint8Array) => void): Promise<SegmentOrFailure> {
    return this.request((storage) => {
      const get = async (name: string): Promise<Uint8Array | null> => {
        const bytes = await storage.get(name);
        if (bytes !== null) onFile?.(bytes);
        return bytes;
      };
      const { deflate, store } = this.given;
      const isSuperseded = (run: CommitRun): boolean => store.forks?.isSuperseded(run) === true;
      return fetchSegment({ get }, this.nameOf(part), this.keys(), deflate, isSuperseded);
    });
  }

  /** Fetches a segment to merge, from the local cache if it is there. */
  async fetchOwn(part: SegmentRange): Promise<SegmentOrFailure> {
    const name = this.nameOf(part);
    const bytes = await this.own.get(name);
    const opened = bytes && this.unseal(bytes, name);
    return opened === null || typeof opened === 'string' ? this.fetch(part) : opened;
  }

  unseal(bytes: Uint8Array, name: string): ReturnType<typeof unsealSegment> {
    return unsealSegment(bytes, name, this.keys(), this.given.deflate);
  }

  private keys(): readonly Uint8Array[] {
    return this.memory.keys.map(({ key }) => Buffer.from(key, 'hex'));
  }

  /** True if a file couldn't be opened several times and hasn't changed since. */
  isHopeless(name: string, tag: string): boolean {
    const [tried, tries] = this.memory.unreadable[name] ?? ['', 0];
    return tried === tag && tries >= STORED_FILE_TRIES_MAX;
  }

  /** `isWhole`: the file is known to be complete, so reading it again wouldn't help. */
  noteUnreadable(name: string, tag: string, isWhole = false): void {
    const { unreadable } = this.memory;
    const [tried, tries] = unreadable[name] ?? ['', 0];
    const now = [tag, isWhole ? STORED_FILE_TRIES_MAX : tried === tag ? tries + 1 : 1] as const;
    this.memory = { ...this.memory, unreadable: { ...unreadable, [name]: now } };
  }

  /** Forgets unreadable files that are gone. */
  prune(files: readonly StoredFile[]): void {
    const names = new Set(files.map(({ name }) => name));
    const left = Object.entries(this.memory.unreadable).filter(([name]) => names.has(name));
    this.memory = { ...this.memory, unreadable: Object.fromEntries(left) };
  }
}
