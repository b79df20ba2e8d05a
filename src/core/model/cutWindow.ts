/** The part of storing a large content that another thread can do: cutting it, and hashing its chunks. */
import { CHUNK_BYTES_MAX } from '../limits.js';
import { chunkBoundaries } from './chunker.js';
import { hashHex, secretChecksum } from './crypto.js';

/** A stretch of a content, which begins at a cut. */
export interface ContentWindow {
  /** In shared memory, so that no thread needs a copy. */
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
  /** The key for `secretChecksum`. */
  readonly secret: Uint8Array;
}

export interface CutChunk {
  readonly length: number;
  readonly hash: string;
  readonly checksum: Uint8Array;
}

/** Does what `cutWindow` does, perhaps on another thread. */
export type WindowCutter = (window: ContentWindow) => Promise<readonly CutChunk[]>;

/**
 * The chunks from the window's start on. Unless the window is the last, up to `CHUNK_BYTES_MAX` bytes
 * remain, because their chunk may go on in the next window.
 */
export function cutWindow({ bytes, isLast, secret }: ContentWindow): readonly CutChunk[] {
  const chunks: CutChunk[] = [];
  for (const [start, end] of chunkBoundaries(bytes)) {
    if (!isLast && bytes.length - start <= CHUNK_BYTES_MAX) break;
    const chunk = bytes.subarray(start, end);
    const hash = hashHex('wn/blob/1', chunk);
    chunks.push({ length: chunk.length, hash, checksum: secretChecksum(secret, chunk) });
  }
  return chunks;
}
