/** Finds where a piece of content was in the previous version, after it was both moved and edited. */
import { BLOCK_BYTES, hashOfBlock, viewOf } from './delta.js';

const LANDMARK_BYTES = 4 * BLOCK_BYTES;
const SPACING_BYTES = 1024;
/** So much of a chunk is compared. It has several landmarks, since an edit may have hit some. */
const SEARCHED_BYTES = 8 * SPACING_BYTES;
/** Covers 256 MB, in about 10 MB of memory. */
const LANDMARKS_MAX = 256 * 1024;
const AMBIGUOUS = -1;

export class MovedContentFinder {
  private readonly placesByHash = new Map<number, number>();

  /** `start` is the place of these bytes in the previous version. */
  add(bytes: Uint8Array, start: number): void {
    const { placesByHash } = this;
    if (placesByHash.size >= LANDMARKS_MAX) return;
    const view = viewOf(bytes);
    for (let at = 0; at + LANDMARK_BYTES <= bytes.length; at += SPACING_BYTES) {
      const hash = hashAt(view, at);
      placesByHash.set(hash, placesByHash.has(hash) ? AMBIGUOUS : start + at);
    }
  }

  /** Where these bytes would begin in the previous version. Null if no landmark is in their middle. */
  placeOf(bytes: Uint8Array): number | null {
    const view = viewOf(bytes);
    const first = Math.max(0, (bytes.length - SEARCHED_BYTES) >> 1);
    const last = Math.min(first + SEARCHED_BYTES, bytes.length - LANDMARK_BYTES);
    for (let at = first; at <= last; at++) {
      const place = this.placesByHash.get(hashAt(view, at)) ?? AMBIGUOUS;
      if (place !== AMBIGUOUS) return place - at;
    }
    return null;
  }
}

function hashAt(view: DataView, at: number): number {
  let hash = 0;
  for (let block = at; block < at + LANDMARK_BYTES; block += BLOCK_BYTES)
    hash = (Math.imul(hash, 31) + hashOfBlock(view, block)) | 0;
  return hash;
}
