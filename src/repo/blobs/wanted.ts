/**
 * Tracks the chunks that folded commits refer to but that aren't stored here. A sync requests them.
 *
 * A copy may leave old versions of large files to its remotes (`../oldVersions.ts`). It then wants such
 * a version only while a file shows it, or while a command asks for it. All of them are from before
 * `Config.oldVersionsUpToMs`. A copy that leaves folders out treats all blobs so, because a file may
 * still move into one. So do a runner and a copy that follows a tag, because a build has many small files.
 *
 *   row    = kind, origin?
 *   origin = time as a big-endian double, worknode     of the newest version that has the chunk
 *
 * A row has an origin only while nothing but the arrival of large versions has asked for the chunk.
 */
import { concat } from '../../core/bytes.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import type { OpGroup } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY_FIELD_PATH } from '../../core/model/op.js';
import type { StrongChange } from '../../core/model/strong.js';
import { register } from '../../crdt/register.js';
import { fieldState, type NodeFieldStates } from '../../crdt/registry.js';
import type { Chunk } from '../history/transfer.js';
import { key, type Tables } from '../index/tables.js';
import { decodeBlobRef, type BlobRef, type Blobs } from './blobs.js';
import { ShrinkTrials } from './shrinkTrials.js';

export const WANTED_CHUNK = Uint8Array.of(0);
/** A chunk that lists the chunks of a file. */
const LIST = Uint8Array.of(1);
const NO_ORIGIN = Buffer.alloc(0);
const TIME_BYTES = 8;

/** Files of up to about 16 MB are fetched before larger ones, the smallest first. */
const SMALL_FILE_CHUNKS_MAX = 128;
/** About 32 GB. Further chunks are asked for in the order of their hashes. */
const ORDERED_CHUNKS_MAX = 256 * 1024;
const WRITES_REMEMBERED_MIN = 2_048;
const SMALL_CHUNKS_REMEMBERED_MAX = 1_024;

/** A blob that became the content of a worknode. */
export interface BlobWrite {
  readonly node: NodeId;
  readonly ref: BlobRef;
}

/** A chunk of a file, or a list that stands for itself and all chunks that it names. */
export interface ChunkOrList {
  readonly hash: string;
  readonly isList: boolean;
}

export interface WantedOldChunk extends ChunkOrList {
  readonly node: NodeId;
  /** When the newest version with this chunk was written. */
  readonly timeMs: number;
}

/** Chunks that one command needs from a remote, beyond those that this copy always wants. */
export interface ChunkRequest {
  /** The chunks to ask for now. They may be held here. */
  readonly hashes: () => Iterable<string>;
  /** Called for each chunk that has arrived and matches its hash. */
  arrived?(hash: string): void;
  /** Gets received chunks first, unchecked. Returns those that this copy should store. */
  readonly divert?: (chunks: readonly Chunk[]) => Promise<readonly Chunk[]>;
}

/** The part of a worknode's record that says which blobs it shows. */
interface NodeState {
  readonly shown: boolean;
  readonly fields: NodeFieldStates;
}

/** The part of `OmittedFolders` that the tracker needs. */
interface OmittedNodes {
  readonly hasAllContents: boolean;
  readonly chosen: readonly string[];
  hasNode(node: NodeId): boolean;
  switchedNodes(tables: Tables, candidates: Iterable<NodeId>): Iterable<NodeId>;
}

interface Source {
  readonly recordOf: (node: NodeId) => NodeState;
  readonly oldVersionsUpToMs: () => number | undefined;
  readonly isPartialCopy: () => boolean;
  readonly omitsFolders: () => boolean;
  readonly omitted: () => OmittedNodes;
}

export class MissingChunkTracker {
  /** The sizes of all blobs that this process has noted, whether they were missing or not. */
  notedBytes = 0;
  /** Grows whenever more chunks may be wanted. */
  changes = 0;
  /** The hashes of blobs for which this process has asked all remotes in vain. */
  readonly atNoRemote = new Set<string>();
  /** The last blobs that this process has noted, oldest first. A repack finds new chunks by them. */
  readonly recentWrites: BlobWrite[] = [];
  /** The chunks that an anchor without room asks for on trial (`upkeep/chunkPlan.ts`). */
  readonly trials = new ShrinkTrials();
  /** Wanted chunks that this process has seen, older versions first, since deltas build on those. */
  private readonly inOrder = new Set<string>();
  private isReplaying = false;
  private readonly requests = new Set<ChunkRequest>();
  /** Wanted chunks of small files that this process has seen, each with its file's number of chunks. */
  private readonly small = new Map<string, number>();

  constructor(
    private readonly tables: Tables,
    private readonly blobs: Blobs,
    private readonly source: Source,
  ) {}

  /** Marks the missing chunks of blobs that were written at `timeMs` as wanted. */
  note(writes: Iterable<BlobWrite>, timeMs: number): void {
    for (const { node, ref } of writes) {
      if (this.recentWrites.push({ node, ref }) > 2 * WRITES_REMEMBERED_MIN)
        this.recentWrites.splice(0, WRITES_REMEMBERED_MIN);
      this.notedBytes += ref.size;
      this.changes += 1;
      const isLarge = this.isLarge(ref);
      if (isLarge) this.tables.setFlag(key.largeFile(node));
      // A commit that only arrives now may be old, too, but no keeper has spoken for its version.
      if (this.mayLeaveOut(ref, timeMs) && (this.isReplaying || this.needsNoKeeper(ref))) continue;
      this.want(ref, isLarge ? encodeOrigin(node, timeMs) : NO_ORIGIN);
    }
  }

  /** Runs a fold of commits that were here before. It must not want the versions that were skipped. */
  async replaying<T>(fold: () => Promise<T>): Promise<T> {
    const before = this.isReplaying;
    this.isReplaying = true;
    return fold().finally(() => (this.isReplaying = before));
  }

  /** The wanted chunks that only old versions of large files need. */
  ofOldVersions(): readonly WantedOldChunk[] {
    const chunks: WantedOldChunk[] = [];
    for (const [at, row] of this.tables.prefix(key.table('blob'))) {
      if (row.byteLength > 1)
        chunks.push({ hash: at.slice(2), isList: row[0] === LIST[0], ...decodeOrigin(row) });
    }
    const nodes = [...new Set(chunks.map(({ node }) => node))];
    const current = nodes.flatMap((node) => currentBlobRefs(this.source.recordOf(node)));
    const shown = new Set(chunkHashesOfBlobs(this.blobs, current));
    return chunks.filter(({ hash }) => !shown.has(hash));
  }

  /** Stops wanting chunks of `ofOldVersions`, unless something else has asked for them since. */
  forgetOld(chunks: readonly WantedOldChunk[]): void {
    this.changes += 1;
    for (const { hash, timeMs } of chunks) {
      const row = this.tables.get(key.blob(hash));
      if (row !== undefined && row.byteLength > 1 && decodeOrigin(row).timeMs <= timeMs)
        this.tables.remove(key.blob(hash));
    }
  }

  /** Whether this copy may be without a blob that was written at `timeMs`, unless a file shows it. */
  mayLeaveOut(ref: BlobRef, timeMs: number): boolean {
    return this.isLarge(ref) && timeMs <= (this.source.oldVersionsUpToMs() ?? -Infinity);
  }

  /** Whether this copy may leave a blob of this size to its remotes. */
  isLarge({ size }: BlobRef): boolean {
    return size > LARGE_FILE_BYTES || (size > 0 && this.source.isPartialCopy());
  }

  private needsNoKeeper({ size }: BlobRef): boolean {
    const { source } = this;
    return size > LARGE_FILE_BYTES ? source.isPartialCopy() : source.omitsFolders();
  }

  want({ chunks }: BlobRef, origin: Buffer = NO_ORIGIN): void {
    if ('list' in chunks) this.wantList(chunks.list, origin);
    else this.wantChunks(chunks, origin);
  }

  private wantList(hash: string, origin: Buffer, isPart = false): void {
    if (!this.blobs.holds(hash)) return this.mark(hash, LIST, origin, 1);
    const list = this.blobs.listAt(hash);
    if (list !== null && 'chunks' in list) this.wantChunks(list.chunks, origin);
    else if (!isPart) for (const part of new Set(list?.parts)) this.wantList(part, origin, true);
  }

  private wantChunks(chunks: readonly string[], origin: Buffer): void {
    for (const chunk of chunks) {
      if (!this.blobs.holds(chunk)) this.mark(chunk, WANTED_CHUNK, origin, chunks.length);
    }
  }

  private mark(hash: string, kind: Uint8Array, origin: Buffer, fileChunks: number): void {
    const before = origin.length === 0 ? undefined : this.tables.get(key.blob(hash))?.subarray(1);
    const stays = before !== undefined && (before.length === 0 || origin.compare(before) < 0);
    this.tables.put(key.blob(hash), concat([kind, stays ? before : origin]));
    this.changes += 1;
    if (this.inOrder.size < ORDERED_CHUNKS_MAX) this.inOrder.add(hash);
    if (fileChunks <= SMALL_FILE_CHUNKS_MAX && this.small.size < SMALL_CHUNKS_REMEMBERED_MAX)
      this.small.set(hash, fileChunks);
  }

  /** The wanted chunks that shouldn't wait for a large file. */
  listSmall(): readonly string[] {
    for (const hash of this.small.keys()) if (!this.has(hash)) this.small.delete(hash);
    return [...this.small].sort((a, b) => a[1] - b[1]).map(([hash]) => hash);
  }

  /** Adds a request to the syncs of this process while `work` runs. */
  async requesting<T>(request: ChunkRequest, work: () => Promise<T>): Promise<T> {
    this.requests.add(request);
    try {
      return await work();
    } finally {
      this.requests.delete(request);
    }
  }

  /** Hashes of the chunks that a sync should ask for. */
  list(limit: number): readonly string[] {
    const wanted = new Set<string>();
    for (const hash of this.all()) {
      if (wanted.size >= limit) break;
      wanted.add(hash);
    }
    return [...wanted];
  }

  /** The chunks that commands of this process ask for. */
  *requested(): Generator<string> {
    for (const request of this.requests) yield* request.hashes();
  }

  private *all(): Generator<string> {
    yield* this.requested();
    yield* this.own();
  }

  /** The chunks that this copy wants without any request. */
  *own(): Generator<string> {
    yield* this.listSmall();
    for (const hash of this.inOrder) {
      if (this.has(hash)) yield hash;
      else this.inOrder.delete(hash);
    }
    for (const [at] of this.tables.prefix(key.table('blob'))) yield at.slice(2);
    yield* missingChunkHashes(this.blobs, this.oldBlobsThatShow());
  }

  /** A file that lacks chunks can't be written. So it is among the changed ones, or in conflict. */
  private *oldBlobsThatShow(): Generator<BlobRef> {
    const { tables, source } = this;
    if (source.oldVersionsUpToMs() === undefined) return;
    if (!tables.hasPrefix(key.table('largeFile'))) return;
    const omitted = source.omitted();
    if (omitted.hasAllContents) return;
    for (const node of this.possiblyUnwritten(omitted)) {
      if (tables.has(key.largeFile(node)) && !omitted.hasNode(node))
        yield* currentBlobRefs(source.recordOf(node));
    }
  }

  private *possiblyUnwritten(omitted: OmittedNodes): Generator<NodeId> {
    const { tables } = this;
    for (const table of ['dirty', 'conflict'] as const) {
      for (const [at] of tables.prefix(key.table(table))) {
        const node = at.slice(2);
        yield node;
        if (omitted.chosen.length > 0 || tables.has(key.omitted(node)))
          yield* omitted.switchedNodes(tables, [node]);
      }
    }
  }

  has(hash: string): boolean {
    return this.tables.has(key.blob(hash));
  }

  /** Call this for an index from an earlier time, which may want chunks that have arrived since. */
  forgetArrived(): void {
    for (const hash of this.tables.suffixes(key.table('blob')))
      if (this.blobs.holds(hash)) this.arrived(hash);
  }

  /** Call this before chunks are stored. Returns those that no request has taken for itself. */
  async divert(chunks: readonly Chunk[]): Promise<readonly Chunk[]> {
    let left = chunks;
    for (const { divert } of this.requests) if (divert !== undefined) left = await divert(left);
    return left;
  }

  /** Call this after a chunk was stored. */
  arrived(hash: string): void {
    for (const request of this.requests) request.arrived?.(hash);
    const row = this.tables.get(key.blob(hash));
    if (row === undefined) return;
    this.tables.remove(key.blob(hash));
    this.inOrder.delete(hash);
    if (row[0] === LIST[0]) this.wantList(hash, Buffer.from(row.subarray(1)));
  }
}

/** Of two origins, the later one has the greater bytes. */
function encodeOrigin(node: NodeId, timeMs: number): Buffer {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeDoubleBE(timeMs);
  return Buffer.concat([time, Buffer.from(node, 'hex')]);
}

function decodeOrigin(row: Uint8Array): Pick<WantedOldChunk, 'node' | 'timeMs'> {
  const origin = Buffer.from(row.subarray(1));
  return { timeMs: origin.readDoubleBE(), node: origin.toString('hex', TIME_BYTES) };
}

/** The blob that a worknode shows, and those in conflict with it. None for a deleted worknode. */
export function currentBlobRefs({ shown, fields }: NodeState): readonly BlobRef[] {
  const { entries } = fieldState(fields, BODY_FIELD_PATH, register);
  return shown ? entries.flatMap(({ value }) => decodeBlobRef(value ?? null) ?? []) : [];
}

/** Null if an op on a file's body writes something else. */
export function blobOfBodyOp({ arg }: { readonly arg: Canonical }): BlobRef | null {
  return decodeBlobRef((arg as readonly Canonical[] | null)?.[1] ?? null);
}

/** The blobs that a commit's groups write. */
export function* blobWritesInOps(groups: readonly (OpGroup | null)[]): Iterable<BlobWrite> {
  for (const group of groups) {
    for (const op of group?.ops ?? []) {
      if (op.op !== 'field' || op.path[0] !== ATTRIBUTE.body) continue;
      const ref = blobOfBodyOp(op);
      if (ref !== null) yield { node: op.node, ref };
    }
  }
}

export function* blobRefsInOps(groups: readonly (OpGroup | null)[]): Iterable<BlobRef> {
  for (const { ref } of blobWritesInOps(groups)) yield ref;
}

/** The blobs that an entry of the strong log writes. */
export function* blobWritesInStrongChange({ effects }: StrongChange): Iterable<BlobWrite> {
  for (const effect of effects) {
    if (effect.effect !== 'set' || effect.path[0] !== ATTRIBUTE.body) continue;
    const ref = decodeBlobRef(effect.value ?? null);
    if (ref !== null) yield { node: effect.node, ref };
  }
}

/** The hashes of all chunks of these blobs, including the chunks that hold a blob's chunk list. */
export function* chunkHashesOfBlobs(blobs: Blobs, contents: Iterable<BlobRef>): Iterable<string> {
  for (const ref of contents) {
    yield* 'list' in ref.chunks ? listedHashes(blobs, ref.chunks.list) : ref.chunks;
  }
}

/** Like `chunkHashesOfBlobs`, but only those that aren't stored here. */
export function* missingChunkHashes(blobs: Blobs, contents: Iterable<BlobRef>): Iterable<string> {
  for (const hash of chunkHashesOfBlobs(blobs, contents)) if (!blobs.holds(hash)) yield hash;
}

export function chunksOrListOf({ chunks }: Pick<BlobRef, 'chunks'>): readonly ChunkOrList[] {
  if ('list' in chunks) return [{ hash: chunks.list, isList: true }];
  return chunks.map((hash) => ({ hash, isList: false }));
}

/** The chunk's own hash, and for a list all that it names, as far as the lists are here. */
export function chunkHashesUnder(blobs: Blobs, { hash, isList }: ChunkOrList): Iterable<string> {
  return isList ? listedHashes(blobs, hash) : [hash];
}

function* listedHashes(blobs: Blobs, hash: string, isPart = false): Iterable<string> {
  yield hash;
  const list = blobs.listAt(hash);
  if (list !== null && 'chunks' in list) yield* list.chunks;
  else if (!isPart) for (const part of new Set(list?.parts)) yield* listedHashes(blobs, part, true);
}
