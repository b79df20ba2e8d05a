/**
 * Blobs: content that isn't a text document. It is cut into content-defined chunks, and each chunk
 * is stored once under its hash. A worknode's body register holds only a reference.
 *
 *   reference = [size, hash of the whole, [chunk hash…]]      up to INLINE_CHUNKS_MAX chunks
 *             | [size, hash of the whole, hash of a chunk that holds the list]      `chunkLists.ts`
 */
import type { Canonical } from '../../core/encoding/canonical.js';
import { fromHex } from '../../core/bytes.js';
import { chunkBoundaries } from '../../core/model/chunker.js';
import type { WindowCutter } from '../../core/model/cutWindow.js';
import { hasher, hashHex } from '../../core/model/crypto.js';
import { WnError, orNull, unlessBadSector } from '../../core/errors.js';
import type { Path, Rng } from '../../core/ports.js';
import type { Tables } from '../index/tables.js';
import {
  FINGERPRINT_KEY_BYTES,
  fingerprintOf,
  fingerprintWith,
  indexFingerprint,
  matchesFingerprint,
  readPackRange,
  groupAdjacentChunks,
} from './packs.js';
import type { Chunk } from '../history/transfer.js';
import { hex, record, uint, type Codec } from '../../core/encoding/codec.js';
import {
  CHUNK_BYTES_MAX,
  CHUNK_BYTES_MIN,
  LARGE_FILE_BYTES,
  WORKDIR_FILE_BYTES_MAX,
} from '../../core/limits.js';
import {
  CHUNK_HASHES,
  chunkOf,
  decodeChunkList,
  encodeChunkList,
  type ChunkList,
} from './chunkLists.js';
import { ChunkStore, type ChunkPorts, type WrittenChunks } from './chunkStore.js';
import { PackWriter } from './packWriter.js';
import { ChunkPins } from './pins.js';
import { cutInSharedWindows } from './sharedWindows.js';
import { VersionEncoder } from './versionEncoder.js';
import { ITEMS_PER_STEP, NO_PROGRESS, type ProgressPort } from '../../core/progress.js';
import { DAMAGE_HINT } from '../log/records.js';
import { checkRoom, hasRoomFor } from '../../core/model/room.js';
import { RecentCache } from '../../core/collections.js';

export interface BlobRef {
  readonly size: number;
  readonly hash: string;
  readonly chunks: readonly string[] | { readonly list: string };
}

/** A chunk's place in a content. */
export interface ChunkSpan {
  readonly hash: string;
  readonly start: number;
  readonly length: number;
  /** Set if the index should learn it. */
  readonly fingerprint?: Uint8Array | undefined;
}

/** A content that was hashed and cut, but not stored. */
export interface BlobOutline {
  readonly size: number;
  readonly hash: string;
  readonly chunks: readonly ChunkSpan[];
  readonly earlier: BlobRef | null;
}

const WINDOW_BYTES = 8 * CHUNK_BYTES_MAX;
/** A smaller content is hashed in a moment, so it needs neither fingerprints nor another thread. */
const FINGERPRINTED_BYTES_MIN = 8 * 1024 * 1024;
/** `storeSoon` makes no list of chunks, so this must stay below `INLINE_CHUNKS_MAX` smallest chunks. */
const SHARING_BYTES_MAX = 1024 * 1024;
/** While a pack goes to disk, the event loop turns after so many chunks. */
const CHUNKS_PER_TURN = 4;
/** The packs of a large file are seldom in memory. The disk reads this many pieces ahead of the hash. */
const RUNS_AHEAD = 3;
const INLINE_CHUNKS_MAX = 64;
/** Parts may repeat, so a few bytes of lists could name more chunks than fit into memory. */
const LISTED_IN_PARTS_MAX = WORKDIR_FILE_BYTES_MAX / CHUNK_BYTES_MIN + 1;

const CHUNKS: Codec<BlobRef['chunks']> = {
  encode: (chunks) => ('list' in chunks ? fromHex(chunks.list) : CHUNK_HASHES.encode(chunks)),
  decode: (value) =>
    value instanceof Uint8Array ? { list: hex('list').decode(value) } : CHUNK_HASHES.decode(value),
};
const REF: Codec<BlobRef> = record('blob', {
  size: uint('size'),
  hash: hex('hash'),
  chunks: CHUNKS,
});
export const { encode: encodeBlobRef } = REF;

/** Null for any other value, since other programs may have written anything. */
export function decodeBlobRef(value: Canonical): BlobRef | null {
  return Array.isArray(value) ? orNull(() => REF.decode(value as Canonical)) : null;
}

interface BlobPorts extends ChunkPorts {
  readonly cutWindow: WindowCutter;
  readonly rng: Rng;
}

export class Blobs extends ChunkStore {
  private sharedPacks: PackWriter<WrittenChunks> | null = null;
  readonly pins: ChunkPins;
  /** One conflict of two exports reads each of them in several steps. */
  private readonly loaded = new RecentCache<string, WeakRef<Uint8Array>>(4);

  constructor(
    protected override readonly ports: BlobPorts,
    tables: Tables,
    onDamage: (file: Path) => void,
  ) {
    super(ports, tables, onDamage);
    this.pins = new ChunkPins(ports.storage);
  }

  /** Chooses the forms for a content of `size` bytes, whose previous version is `earlier`. */
  encoderFor(earlier: BlobRef | null, size: number): VersionEncoder {
    return new VersionEncoder(this, (earlier && this.chunksOf(earlier)) ?? [], size);
  }

  /**
   * Cuts a content of `size` bytes into chunks and stores them; durable once resolved. Needs the
   * writer lock. Holds two packs in memory at most. `earlier` is the previous version, on which deltas build.
   */
  async store(
    pieces: Iterable<Uint8Array>,
    size: number,
    progress = NO_PROGRESS,
    earlier: BlobRef | null = null,
  ): Promise<BlobRef> {
    const whole = hasher('wn/file/1');
    const cut =
      earlier === null && size >= FINGERPRINTED_BYTES_MIN
        ? this.cutInParallel(pieces, size, whole)
        : this.cut(pieces, size, earlier, whole);
    const stored = await this.storeChunks(cut, size, progress, ({ bytes }) => bytes, earlier);
    return this.pinned({ ...stored, hash: whole.hex() });
  }

  /**
   * Runs `work`. The contents that it gives to `storeSoon` share packs, because a disk sync for each
   * would take longer than reading and hashing them. They are durable and readable once this resolves.
   */
  async withSharedPacks(work: () => Promise<void>): Promise<void> {
    this.sharedPacks = this.packWriter();
    await this.sharedPacks.run(work).finally(() => (this.sharedPacks = null));
  }

  private packWriter(bytesMax?: number): PackWriter<WrittenChunks> {
    return new PackWriter(
      (chunks) => this.write(chunks),
      (stored) => this.note(stored),
      bytesMax,
    );
  }

  /** Like `store`, but doesn't wait for the disk during `withSharedPacks`. */
  async storeSoon(bytes: Uint8Array, earlier: BlobRef | null = null): Promise<BlobRef> {
    const packs = this.sharedPacks;
    const size = bytes.byteLength;
    if (packs === null || size > SHARING_BYTES_MAX)
      return this.store([bytes], size, NO_PROGRESS, earlier);
    const encoder = this.encoderFor(earlier, size);
    const chunks: string[] = [];
    for (const [start, end] of chunkBoundaries(bytes)) {
      const chunk = chunkOf(bytes.subarray(start, end));
      chunks.push(chunk.hash);
      if (packs.has(chunk.hash) || this.holds(chunk.hash)) encoder.pass(chunk.hash, start);
      else await packs.add(encoder.encode(chunk, start));
    }
    return this.pinned({ size, hash: hashHex('wn/file/1', bytes), chunks });
  }

  /** Hashes and cuts a content like `store`, but stores nothing. */
  outline(pieces: Iterable<Uint8Array>, size: number, earlier: BlobRef | null): BlobOutline {
    const whole = hasher('wn/file/1');
    const cut = this.cut(pieces, size, earlier, whole);
    const chunks = Array.from(cut, ({ hash, start, length, fingerprint }) => ({
      hash,
      start,
      length,
      fingerprint,
    }));
    return { size, hash: whole.hex(), chunks, earlier };
  }

  /** True if a content of this size fits even if all of its chunks are new. */
  hasRoomFor(size: number): boolean {
    const { room } = this.ports;
    return room === undefined || hasRoomFor(room.read(), size);
  }

  /**
   * Like `store`, but reads only the chunks that aren't here. `read` must check their hashes. Throws
   * `disk_full` before it stores anything, if those chunks don't fit.
   */
  async storeOutlined(
    { size, hash, chunks, earlier }: BlobOutline,
    progress: ProgressPort,
    read: (chunk: ChunkSpan) => Uint8Array,
  ): Promise<BlobRef> {
    const { room } = this.ports;
    if (room !== undefined && !this.hasRoomFor(size)) {
      const lengths = new Map(chunks.map((chunk) => [chunk.hash, chunk.length]));
      let newBytes = 0;
      for (const [chunk, length] of lengths) if (!this.holds(chunk)) newBytes += length;
      checkRoom(room.read(), newBytes);
    }
    const stored = await this.storeChunks(chunks, size, progress, read, earlier);
    return this.pinned({ ...stored, hash });
  }

  private async pinned(ref: BlobRef): Promise<BlobRef> {
    await this.pins.add(encodeBlobRef(ref));
    return ref;
  }

  private async storeChunks<Span extends ChunkSpan>(
    spans: Iterable<Span> | AsyncIterable<Span>,
    size: number,
    progress: ProgressPort,
    read: (span: Span) => Uint8Array,
    earlier: BlobRef | null,
  ): Promise<Omit<BlobRef, 'hash'>> {
    const encoder = this.encoderFor(earlier, size);
    const chunks: string[] = [];
    const fingerprints = new Map<string, Uint8Array>();
    const packs = this.packWriter(size);
    let stored = 0;
    let listed = listOfChunks([]);
    await packs.run(async () => {
      for await (const span of spans) {
        const { hash, start, length, fingerprint } = span;
        stored += length;
        progress.countChunkBytes?.(length);
        if (chunks.push(hash) % (packs.isWriting ? CHUNKS_PER_TURN : ITEMS_PER_STEP) === 0)
          await progress.step('storing', stored, size);
        if (packs.has(hash) || this.holds(hash)) encoder.pass(hash, start);
        else await packs.add(encoder.encode({ hash, bytes: read(span) }, start));
        if (fingerprint !== undefined) fingerprints.set(hash, fingerprint);
        // A fingerprint waits only until its chunk is in the index. Those of 2 GB would take 4 MB.
        for (const [oldest, waiting] of fingerprints) {
          if (packs.has(oldest)) break;
          indexFingerprint(this.tables, oldest, waiting);
          fingerprints.delete(oldest);
        }
      }
      listed = listOfChunks(chunks);
      return listed.lists
        .filter(({ hash }) => !this.holds(hash))
        .map((chunk) => encoder.encodeOn(chunk, listChunkOf(earlier)));
    });
    for (const [hash, fingerprint] of fingerprints)
      indexFingerprint(this.tables, hash, fingerprint);
    return { size: stored, chunks: listed.chunks };
  }

  /**
   * Yields the chunks of the first `size` bytes, each valid until the next, and adds them to `whole`.
   * The cuts don't depend on the sizes of the pieces.
   */
  private *cut(
    pieces: Iterable<Uint8Array>,
    size: number,
    earlier: BlobRef | null,
    whole: { update(bytes: Uint8Array): unknown },
  ): Generator<Chunk & ChunkSpan> {
    const firstChunkOf = this.chunkFinder(earlier);
    const secret =
      size < FINGERPRINTED_BYTES_MIN ? null : this.ports.rng.bytes(FINGERPRINT_KEY_BYTES);
    const window = Buffer.allocUnsafe(Math.min(size, WINDOW_BYTES));
    let [start, filled] = [0, 0];
    function* takeUntil(restMax: number): Generator<Chunk & ChunkSpan> {
      let rest = window.subarray(0, filled);
      while (rest.length > restMax) {
        const { hash, bytes, isRecognised } = firstChunkOf(rest);
        whole.update(bytes);
        const fingerprint = secret && !isRecognised ? fingerprintOf(secret, bytes) : undefined;
        yield { hash, bytes, start, length: bytes.length, fingerprint };
        [start, rest] = [start + bytes.length, rest.subarray(bytes.length)];
      }
      filled = rest.copy(window);
    }
    for (const piece of pieces) {
      for (let at = 0; at < piece.length && start + filled < size;) {
        // The last chunk of a window may go on in the bytes that follow.
        if (filled === window.length) yield* takeUntil(CHUNK_BYTES_MAX);
        const part = piece.subarray(at, at + Math.min(size - start, window.length) - filled);
        window.set(part, filled);
        [at, filled] = [at + part.length, filled + part.length];
      }
    }
    yield* takeUntil(0);
  }

  /** Like `cut` without `earlier`. This thread hashes the whole, while another one hashes the chunks. */
  private async *cutInParallel(
    pieces: Iterable<Uint8Array>,
    size: number,
    whole: { update(bytes: Uint8Array): unknown },
  ): AsyncGenerator<Chunk & ChunkSpan> {
    const secret = this.ports.rng.bytes(FINGERPRINT_KEY_BYTES);
    const chunks = cutInSharedWindows(firstBytesOf(pieces, size), secret, this.ports.cutWindow);
    for await (const { hash, bytes, start, length, checksum } of chunks) {
      whole.update(bytes);
      yield { hash, bytes, start, length, fingerprint: fingerprintWith(secret, checksum) };
    }
  }

  /**
   * Returns a function that cuts the next chunk off a content. It first tries the chunk that came next
   * in `earlier`, because the search for a cut takes longer than a hash, and would find the same one.
   * A chunk that is recognised by its fingerprint needs no hash either.
   */
  private chunkFinder(
    earlier: BlobRef | null,
  ): (rest: Uint8Array) => Chunk & { isRecognised?: true } {
    // The last chunk ended with the file, not at a cut.
    const known = (earlier && this.chunksOf(earlier))?.slice(0, -1) ?? [];
    const places = new Map(known.map((hash, at) => [hash, at]));
    let next = 0;
    return (rest) => {
      const likely = known[next++];
      const length = likely === undefined ? 0 : this.sizeOf(likely);
      const isPossible = length >= CHUNK_BYTES_MIN && length <= CHUNK_BYTES_MAX;
      const bytes = rest.subarray(0, length);
      if (likely !== undefined && isPossible && matchesFingerprint(this.tables, likely, bytes))
        return { hash: likely, bytes, isRecognised: true };
      const tried = isPossible ? chunkOf(bytes) : null;
      if (tried !== null && tried.hash === likely) return tried;
      const [first] = chunkBoundaries(rest);
      const chunk = chunkOf(rest.subarray(0, first?.[1]));
      next = (places.get(chunk.hash) ?? known.length) + 1;
      return chunk;
    };
  }

  /** Reads a chunk that lists other chunks. Null if it is missing or malformed. */
  listAt(hash: string): ChunkList | null {
    const bytes = this.read(hash);
    return bytes && decodeChunkList(bytes);
  }

  /** Chunk hashes of a reference. Null if their list is missing or malformed, even in part. */
  chunksOf(ref: BlobRef): readonly string[] | null {
    if (!('list' in ref.chunks)) return ref.chunks;
    const list = this.listAt(ref.chunks.list);
    if (list === null || 'chunks' in list) return list?.chunks ?? null;
    const chunks: string[] = [];
    for (const hash of list.parts) {
      const part = this.listAt(hash);
      if (part === null || !('chunks' in part)) return null;
      for (const chunk of part.chunks) chunks.push(chunk);
      if (chunks.length > LISTED_IN_PARTS_MAX) return null;
    }
    return chunks;
  }

  /**
   * The whole content. Null while a chunk is missing. Throws `damage` if it doesn't match its hash.
   */
  load(ref: BlobRef): Uint8Array | null {
    const complete = this.chunksOf(ref)?.every((chunk) => this.holds(chunk)) ?? false;
    if (!complete) return null;
    const known = this.loaded.get(ref.hash)?.deref();
    const bytes = known ?? Buffer.concat([...this.pieces(ref)]);
    if (ref.size > LARGE_FILE_BYTES) this.loaded.set(ref.hash, new WeakRef(bytes));
    return bytes;
  }

  /**
   * Yields the content in pieces, with at most one pack in memory. Throws `damage` if a chunk is
   * missing, and after the last piece if the whole doesn't match its hash. With `buffer`, each
   * piece is valid only until the next. Fresh memory takes four times as long to read into.
   */
  *pieces(ref: BlobRef, buffer?: Uint8Array): Generator<Uint8Array> {
    const state = hasher('wn/file/1');
    const chunks = this.chunksOf(ref);
    for (const bytes of chunks === null ? [null] : this.runs(chunks, buffer)) {
      if (bytes === null) throw damaged('a part of a stored file is missing');
      state.update(bytes);
      yield bytes;
    }
    if (state.hex() === ref.hash) return;
    // Finds the damaged chunks, so that the next sync fetches them.
    for (const hash of chunks ?? []) this.read(hash);
    throw damaged('a stored file does not match its hash');
  }

  /** Reads the chunks, adjacent ones in one read. Yields null for a missing one. */
  private *runs(chunks: readonly string[], buffer?: Uint8Array): Generator<Uint8Array | null> {
    // All at once, since the index checks its file again after each turn of the event loop.
    const runs = [...groupAdjacentChunks(this.tables, chunks, buffer?.byteLength)];
    for (const [at, { place, hashes }] of runs.entries()) {
      const soon = runs[at + RUNS_AHEAD]?.place;
      if (soon) this.storage.prefetch?.(soon.file, soon.offset, soon.offset + soon.length);
      const bytes = place && unlessBadSector(() => readPackRange(this.storage, place, buffer));
      if (bytes !== null) yield bytes;
      else for (const hash of hashes) yield this.readUnchecked(hash) ?? this.read(hash);
    }
  }
}

/** How a reference names these chunks, and the further chunks that hold their list. */
export function listOfChunks(
  hashes: readonly string[],
): Pick<BlobRef, 'chunks'> & { readonly lists: readonly Chunk[] } {
  if (hashes.length <= INLINE_CHUNKS_MAX) return { chunks: hashes, lists: [] };
  const { list, parts } = encodeChunkList(hashes);
  return { chunks: { list: list.hash }, lists: [...parts, list] };
}

/** The chunk that lists a blob's chunks, if the blob has one. */
export function listChunkOf(ref: BlobRef | null): readonly string[] {
  return ref !== null && 'list' in ref.chunks ? [ref.chunks.list] : [];
}

/** Reads on to the end, because a source may report a fault only there. */
function* firstBytesOf(pieces: Iterable<Uint8Array>, size: number): Generator<Uint8Array> {
  let left = size;
  for (const piece of pieces) {
    yield piece.subarray(0, left);
    left = Math.max(0, left - piece.length);
  }
}

function damaged(message: string): WnError {
  return new WnError('damage', message, { hint: DAMAGE_HINT });
}
