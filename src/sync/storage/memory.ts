/**
 * The segments of a storage that this copy has read or written, with the commits in them. So this
 * copy sends only what the storage lacks, and notices what disappears. Losing this memory only
 * costs reading everything again.
 */
import type { CacheFile, Path, Storage } from '../../core/ports.js';
import { toHex } from '../../core/bytes.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { CheckedFiles } from './erase.js';
import { withKeysFromFile, type OpenedKeys, type StorageKey } from './keys.js';
import { keysFolderName, type SegmentRange } from './names.js';
import type { SampleState } from './sample.js';
import type { SegmentHeader } from './segment.js';
import { readJsonCache, writeJsonCache, remoteStatePath } from '../remoteFiles.js';
import type { ChunkIds } from './storedChunks.js';

export interface KnownSegment extends SegmentRange, Omit<SegmentHeader, 'absent'> {
  /** Null for a segment that was just written. */
  readonly tag: string | null;
  readonly size: number;
  /** The chunks in it. Missing if an earlier version has read it. */
  readonly chunks?: ChunkIds;
  /**
   * Set if some of its commits couldn't be stored here: a fingerprint of this copy's content at
   * that time. The segment is read again once the fingerprint differs.
   */
  readonly tried?: string;
  /** The time at which this copy first noticed that the segment was missing from the storage. */
  readonly goneMs?: number;
}

/** A known segment whose file is damaged or missing. Its content doesn't count as stored. */
export interface LostSegment extends KnownSegment {
  readonly isMissing: boolean;
  /** True if other segments have its content again, but the damaged file couldn't be replaced. */
  readonly isStoredAgain?: boolean;
}

/** A `keys` file in the storage that this copy has opened or written. Keys are in hex. */
export interface KnownKeysFile {
  readonly folder: string;
  /** Null for a file that was just written. */
  readonly tag: string | null;
  /** Set for a file that this copy has written. */
  readonly size?: number;
  readonly key: string;
  readonly older: readonly string[];
  readonly readers: readonly DeviceId[];
  readonly writer: DeviceId;
  /** False for the file of an earlier version, which its writer may overwrite. */
  readonly isFinal: boolean;
  /** True once this copy has uploaded a newer file with all its keys. */
  readonly isReplaced?: boolean;
}

export interface KnownStorageState {
  /** The number for this copy's next segment. Numbers are never reused. */
  readonly next: number;
  readonly segments: readonly KnownSegment[];
  readonly lost?: readonly LostSegment[];
  readonly sample?: SampleState;
  /** Names and tags of damage reports that are settled, but that this device may not delete. */
  readonly clearedReports?: readonly string[];
  /** Files that couldn't be opened, by name: their tag, and how often that was tried. */
  readonly unreadable: Readonly<Record<string, readonly [tag: string, tries: number]>>;
  readonly keys: readonly StorageKey[];
  readonly keysFiles: readonly KnownKeysFile[];
  /** Chunks that the storage lacks. */
  readonly absent: readonly string[];
  /** Chunks of lost segments. An upload stores those that no other segment has. */
  readonly lostChunks?: ChunkIds;
  /** If the storage decides: the number of revocations that its last slot has taken into account. */
  readonly revocations?: number;
  /** The statement that this address is a second one of the deciding storage, in hex. */
  readonly secondAddress?: {
    readonly name: string;
    readonly tag: string;
    readonly statement: string;
  };
  /** Up to this entry, the storage has each move together with the entries that it vouches for. */
  readonly vouchedUpTo?: number;
  /** The epochs of the moved logs that `segments` takes into account. */
  readonly movedLogs?: readonly string[];
  readonly checked?: CheckedFiles;
  /** The number of purge orders that were carried out in the whole storage. */
  readonly erasedOrders?: number;
  /** The storage has no starting point from before this many revocations and purges. */
  readonly endings?: number;
}

export const EMPTY_STORAGE_STATE: KnownStorageState = {
  next: 0,
  segments: [],
  unreadable: {},
  keys: [],
  keysFiles: [],
  absent: [],
};

/** Adds a `keys` file that was just opened. */
export function withKeysFile(
  memory: KnownStorageState,
  {
    folder,
    tag,
    bytes,
  }: { readonly folder: string; readonly tag: string; readonly bytes: Uint8Array },
  opened: OpenedKeys,
): KnownStorageState {
  const { key, older, readers, writer } = opened;
  const file = {
    ...{ folder, tag, readers, writer },
    ...{ key: toHex(key), older: older.map((each) => toHex(each)) },
    isFinal: keysFolderName(bytes) === folder,
  };
  const keys = withKeysFromFile(memory.keys, opened);
  return { ...memory, keys, keysFiles: [...memory.keysFiles, file] };
}

/** A file whose loss costs only time, so writing it doesn't wait for the disk. */
export function cacheFile(storage: Storage, path: Path): CacheFile {
  return {
    load: () => storage.read(path),
    save: (bytes) => storage.replace(path, bytes, false),
  };
}

export async function loadStorageState(
  storage: Storage,
  remote: string,
): Promise<KnownStorageState> {
  const known = await readJsonCache<KnownStorageState>(storage, remoteStatePath(remote, 'storage'));
  return { ...EMPTY_STORAGE_STATE, ...known };
}

export function saveStorageState(
  storage: Storage,
  remote: string,
  memory: KnownStorageState,
): Promise<void> {
  return writeJsonCache(storage, remoteStatePath(remote, 'storage'), memory);
}
