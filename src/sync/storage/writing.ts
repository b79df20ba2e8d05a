/** Makes segments of what the storage lacks, and merges small ones. */
import {
  STORED_ABSENT_CHUNKS_MAX,
  STORED_SMALL_SEGMENT_BYTES,
  STORED_SMALL_SEGMENTS_MAX,
  SYNC_FRAME_BYTES_MAX,
} from '../../core/limits.js';
import type { RunWithEndTime } from '../../repo/history/api.js';
import type { PurgeFilter } from '../../repo/upkeep/api.js';
import { packBlobs, packRuns } from '../session/pack.js';
import { readStrongLogFrames } from '../session/strongRecords.js';
import type { AdvertisedLogHead, SyncStore } from '../session/store.js';
import type { Segment, CommitSpan, StrongSpan, TimedFrame } from './segment.js';
import { joinSpans, combinedSpansOf } from './survey.js';
import { decodeChunkList, hashesInList } from '../../repo/blobs/api.js';
import type { KnownStorageState } from './memory.js';
import { chunkIdOf, eachChunkId, holdsChunkTest } from './storedChunks.js';

/** Length of a new segment before compression. */
export const STORED_SEGMENT_BYTES_TARGET = 8 * 1024 * 1024;

/** A segment of chunks is copied several times while it is sealed, so its size sets the memory. */
const CHUNK_SEGMENT_BYTES_TARGET = 4 * 1024 * 1024;

/** Chunks of this size together go into segments of their own, which readers can skip. */
export const OWN_SEGMENT_CHUNK_BYTES = 256 * 1024;

interface NamedChunk {
  readonly hash: string;
  /** Of a file with this chunk, if it is known. */
  readonly path?: string | null;
}

export interface StorageSyncReplica extends SyncStore {
  purgeFilter?(): Promise<PurgeFilter | null>;
  since(have: readonly AdvertisedLogHead[]): Iterable<RunWithEndTime>;
  blobsSince(have: readonly AdvertisedLogHead[], strongAfter?: number): AsyncIterable<string>;
  /** Like `blobsSince`, with the chunks that aren't held here. */
  blobsNamedSince(
    have: readonly AdvertisedLogHead[],
    strongAfter?: number,
  ): AsyncIterable<NamedChunk>;
}

/** The parts of the workspace that the storage holds. */
export interface StorageCoverage extends Pick<
  KnownStorageState,
  'segments' | 'absent' | 'lostChunks'
> {
  readonly have: readonly AdvertisedLogHead[];
  readonly strong: number;
  /** Names the missing chunks as absent, which leaves them to another upload. */
  readonly withoutChunks?: boolean | undefined;
}

export interface NewSegment extends Segment {
  /** True for a segment of chunks that readers should download only if they need it. */
  readonly isCatalogued: boolean;
}

/** Yields segments with everything that the storage lacks, as far as this copy holds it. */
export async function* buildMissingSegments(
  covered: StorageCoverage,
  store: StorageSyncReplica,
  branch: string,
): AsyncGenerator<NewSegment, void, undefined> {
  const draft = new Draft();
  const isStored = holdsChunkTest(covered.segments);
  const lacking = new Set(
    store.blobsWanted(STORED_ABSENT_CHUNKS_MAX).filter((hash) => !isStored(hash)),
  );
  const sent = new Set<string>();
  let hasOwnSegments = false;
  // Chunks go first. A later sync finds chunks to upload only through commits that the storage
  // lacks, so it would miss them after an interruption.
  // Commits that are made during a long upload go with it, so their chunks need another pass.
  const history = (): string => JSON.stringify([store.have(), store.strong?.index()]);
  for (let passed = ''; passed !== history();) {
    passed = history();
    for await (const { hash, path } of chunksToStore(covered, store, isStored)) {
      if (isStored(hash) || sent.has(hash)) continue;
      if (covered.withoutChunks === true || !store.holdsBlob(hash)) {
        if (lacking.size < STORED_ABSENT_CHUNKS_MAX) lacking.add(hash);
        continue;
      }
      sent.add(hash);
      const folder = upperFoldersOf(path ?? '');
      if (draft.isFullBefore(folder)) {
        hasOwnSegments = true;
        yield draft.finish([], true);
      }
      draft.folders.add(folder);
      for (const { frame } of packBlobs(store, [hash])) draft.add({ time: 0n, frame });
    }
    if (draft.bytes >= (hasOwnSegments ? 1 : OWN_SEGMENT_CHUNK_BYTES)) yield draft.finish([], true);
  }
  const absent = [...lacking];
  for (const { frames, spans } of batches(store.since(covered.have))) {
    for (const frame of frames) draft.add(frame);
    draft.spans.push(...spans);
    if (draft.isFull) yield draft.finish(absent);
  }
  const after = covered.strong;
  for await (const { frame, upTo } of readStrongLogFrames(store.strong, after)) {
    draft.add({ time: draft.lastTime, frame });
    draft.strong = { branch, after, upTo };
  }
  if (draft.hasContent) yield draft.finish(absent);
}

/** Deeper folders share segments, or a tree of many small folders would cost a request for each. */
function upperFoldersOf(path: string): string {
  return path.split('/').slice(0, -1).slice(0, 2).join('/');
}

/** Yields the chunks that the storage may lack. */
async function* chunksToStore(
  { absent, lostChunks, have, strong }: StorageCoverage,
  store: StorageSyncReplica,
  isStored: (hash: string) => boolean,
): AsyncIterable<NamedChunk> {
  // A full list names only some of the chunks that are absent. The others go first, so that the list
  // is still full after an interruption.
  if (absent.length >= STORED_ABSENT_CHUNKS_MAX && absent.some((hash) => store.holdsBlob(hash))) {
    const listed = new Set(absent);
    for await (const chunk of store.blobsNamedSince([])) if (!listed.has(chunk.hash)) yield chunk;
  }
  for (const hash of absent) {
    if (isStored(hash) || !store.holdsBlob(hash)) continue;
    for (const each of withListedChunks(store, hash)) yield { hash: each };
  }
  const lost = new Set([...eachChunkId(lostChunks)].filter((id) => !isStored(id)));
  if (lost.size > 0) {
    for await (const hash of store.blobsSince([])) if (lost.has(chunkIdOf(hash))) yield { hash };
  }
  yield* store.blobsNamedSince(have, strong);
}

/**
 * A writer that lacked a list couldn't name the chunks in it. The list comes last: once it is
 * stored, no upload looks at it again.
 */
function* withListedChunks(store: StorageSyncReplica, hash: string): Generator<string> {
  const bytes = store.readBlob(hash);
  const list = bytes && decodeChunkList(bytes);
  for (const each of hashesInList(list)) {
    const part = list !== null && 'parts' in list ? store.readBlob(each) : null;
    yield* hashesInList(part && decodeChunkList(part));
    yield each;
  }
  yield hash;
}

type Batch = Pick<Segment, 'frames' | 'spans'>;

/** Packs runs into frames. A batch can't be divided between segments. */
function* batches(runs: Iterable<RunWithEndTime>): Generator<Batch> {
  let batch: RunWithEndTime[] = [];
  let bytes = 0;
  for (const run of runs) {
    batch.push(run);
    bytes += run.payloads.reduce((sum, payload) => sum + payload.byteLength, 0);
    if (bytes < SYNC_FRAME_BYTES_MAX / 4) continue;
    yield batchOf(batch);
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batchOf(batch);
}

function batchOf(runs: readonly RunWithEndTime[]): Batch {
  const time = runs.at(-1)?.until ?? 0n;
  return {
    frames: [...packRuns(runs)].map(({ frame }) => ({ time, frame })),
    spans: runs.map(({ dev, epoch, firstSeq: from, payloads }) => ({
      ...{ dev, epoch, from },
      to: from + payloads.length - 1,
    })),
  };
}

class Draft {
  spans: CommitSpan[] = [];
  strong: StrongSpan | null = null;
  lastTime = 0n;
  bytes = 0;
  /** Of the files whose chunks it has. */
  readonly folders = new Set<string>();
  private frames: TimedFrame[] = [];

  /**
   * Whether a chunk from this folder belongs into the next segment. Folders share only small
   * segments, so that a copy which leaves one out doesn't download it with its neighbour.
   */
  isFullBefore(folder: string): boolean {
    const isMixed = this.folders.size > 1 || !this.folders.has(folder);
    return this.bytes >= (isMixed ? OWN_SEGMENT_CHUNK_BYTES : CHUNK_SEGMENT_BYTES_TARGET);
  }

  get isFull(): boolean {
    return this.bytes >= STORED_SEGMENT_BYTES_TARGET;
  }

  get hasContent(): boolean {
    return this.frames.length > 0;
  }

  add(timed: TimedFrame): void {
    this.frames.push(timed);
    this.bytes += timed.frame.byteLength;
    this.lastTime = timed.time;
  }

  finish(absent: readonly string[], isCatalogued = false): NewSegment {
    const { frames, strong } = this;
    const spans = joinSpans(this.spans);
    [this.frames, this.spans, this.strong, this.bytes] = [[], [], null, 0];
    this.folders.clear();
    return { frames, spans, strong, absent, isCatalogued };
  }
}

/**
 * Chooses this copy's newest small segments for a merge; none while there are few. Much larger,
 * older segments are left out, so that each commit is uploaded again only a few times.
 */
export function chooseSegmentsToMerge<T extends { readonly size: number }>(
  own: readonly T[],
): readonly T[] {
  const firstSmall = own.findLastIndex(({ size }) => size >= STORED_SMALL_SEGMENT_BYTES) + 1;
  const small = own.slice(firstSmall);
  if (small.length <= STORED_SMALL_SEGMENTS_MAX) return [];
  const newerThan = (at: number): number =>
    small.slice(at + 1).reduce((sum, { size }) => sum + size, 0);
  const from = small.findIndex(({ size }, at) => size <= 2 * newerThan(at));
  return small.slice(from === -1 ? -2 : from);
}

export function mergeSegments(segments: readonly Segment[]): Segment {
  const absent = new Set(segments.flatMap((segment) => segment.absent));
  return {
    ...combinedSpansOf(segments),
    frames: segments.flatMap(({ frames }) => frames),
    absent: [...absent].slice(0, STORED_ABSENT_CHUNKS_MAX),
  };
}
