/**
 * The list of a blob's chunks is stored as a chunk itself. No frame of a sync can carry a chunk above
 * `CHUNK_BYTES_MAX`, so the list of a file above about 1 GB is split into parts.
 *
 *   list = CBOR [chunk hash…]
 *        | CBOR [[hash of a part…]]        a part is a list of the first kind
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { hex, list, record } from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import { hashHex } from '../../core/model/crypto.js';
import type { Chunk } from '../history/transfer.js';

export const CHUNK_HASHES = list('chunks', hex('chunk'));
const PARTS = record('list of chunks', { parts: CHUNK_HASHES });

export type ChunkList =
  | { readonly chunks: readonly string[] }
  | { readonly parts: readonly string[] };

/** A hash takes 34 bytes in CBOR, and the head of the list 3. */
export const LISTED_CHUNKS_MAX = Math.floor((CHUNK_BYTES_MAX - 3) / 34);
const PART_CHUNKS_MIN = 512;

/** The chunk that lists `hashes`, and the chunks that hold its parts. */
export function encodeChunkList(hashes: readonly string[]): { list: Chunk; parts: Chunk[] } {
  const flat = (some: readonly string[]): Chunk =>
    chunkOf(encodeCanonical(CHUNK_HASHES.encode(some)));
  if (hashes.length <= LISTED_CHUNKS_MAX) return { list: flat(hashes), parts: [] };
  const parts = splitIntoParts(hashes).map(flat);
  const top = PARTS.encode({ parts: parts.map(({ hash }) => hash) });
  return { list: chunkOf(encodeCanonical(top)), parts };
}

/** Null if the bytes are no list. */
export function decodeChunkList(bytes: Uint8Array): ChunkList | null {
  return orNull(() => {
    const value = decodeCanonical(bytes);
    const hasParts = Array.isArray(value) && Array.isArray(value[0]);
    return hasParts ? PARTS.decode(value) : { chunks: CHUNK_HASHES.decode(value) };
  });
}

/** The chunks or parts that a list names. */
export function hashesInList(list: ChunkList | null): readonly string[] {
  if (list === null) return [];
  return 'parts' in list ? list.parts : list.chunks;
}

export function chunkOf(bytes: Uint8Array): Chunk {
  return { hash: hashHex('wn/blob/1', bytes), bytes };
}

/** Ends a part at a hash that begins with a zero byte, so that an insertion changes few parts. */
function splitIntoParts(hashes: readonly string[]): readonly (readonly string[])[] {
  const parts: string[][] = [];
  let part: string[] = [];
  for (const hash of hashes) {
    if (part.length === 0) parts.push(part);
    part.push(hash);
    const isEnd = part.length >= PART_CHUNKS_MIN && hash.startsWith('00');
    if (isEnd || part.length === LISTED_CHUNKS_MAX) part = [];
  }
  return parts;
}
