/**
 * The segments of a storage that this copy has read or written, with the commits in them. So this
 * copy sends only what the storage lacks, and notices what disappears. Losing this memory only
 * costs reading everything again.
 */
import type { CacheFile, Path, Storage } from '../../core/ports.js';
import type { StorageKey } from './keys.js';
import type { SegmentRange } from './names.js';
import type { CommitSpan, StrongSpan } from './segment.js';
import { readJsonCache, writeJsonCache, remoteStatePath } from '../remoteFiles.js';

export interface KnownSegment extends SegmentRange {
  /** Null for a segment that was just written. */
  readonly tag: string | null;
  readonly size: number;
  readonly spans: readonly CommitSpan[];
  readonly strong: StrongSpan | null;
  /**
   * Set if some of its commits couldn't be stored here: a fingerprint of this copy's content at
   * that time. The segment is read again once the fingerprint differs.
   */
  readonly tried?: string;
  /** The time at which this copy first noticed that the segment was missing from the storage. */
  readonly goneMs?: number;
}

export interface KnownStorageState {
  /** The number for this copy's next segment. Numbers are never reused. */
  readonly next: number;
  readonly segments: readonly KnownSegment[];
  /** Files that couldn't be opened, by name: their tag, and how often that was tried. */
  readonly unreadable: Readonly<Record<string, readonly [tag: string, tries: number]>>;
  readonly keys: readonly StorageKey[];
  /** Tags of the `keys` files that were read, by writer. */
  readonly keyFiles: Readonly<Record<string, string>>;
  /** Chunks that the storage lacks. */
  readonly absent: readonly string[];
}

export const EMPTY_STORAGE_STATE: KnownStorageState = {
  next: 0,
  segments: [],
  unreadable: {},
  keys: [],
  keyFiles: {},
  absent: [],
};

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
