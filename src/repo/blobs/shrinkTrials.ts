/**
 * Only the sender knows how far a version of a file shrinks. So if its raw size doesn't fit, an anchor
 * asks for one chunk of it. It goes on in slices, as long as the chunks so far say that the rest fits.
 */
import { setBounded } from '../../core/collections.js';
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import type { CheckedChunk } from './transfer.js';

/** Bounds the bytes that devices send in vain to an anchor that has no room for their photos. */
const RAW_VERSIONS_MAX = 64;
const VERSIONS_REMEMBERED_MAX = 4_096;
/** A slice still fits if its chunks take this many times the bytes of those before. */
const SLICE_MARGIN = 8;

export class ShrinkTrials {
  /** By chunk, the hash of its version. */
  readonly open = new Map<string, string>();
  /** True once all chunks that were open have arrived. */
  areDone = false;
  private readonly seen = new Map<string, { readonly stored: number; readonly raw: number }>();
  private rawVersions = 0;

  clear(): void {
    this.open.clear();
    this.areDone = false;
  }

  /** Opens the next slice of a version. Returns the bytes that it sets aside of `roomBytes`. */
  add(version: string, needed: readonly string[], rawBytes: number, roomBytes: number): number {
    const seen = this.seen.get(version);
    const share = seen === undefined ? 0 : seen.stored / seen.raw;
    const isHopeless = seen ? share * rawBytes > roomBytes : this.rawVersions >= RAW_VERSIONS_MAX;
    const bytesEach = CHUNK_BYTES_MAX * (seen ? Math.min(1, SLICE_MARGIN * share) : 1);
    const count = Math.min(needed.length, seen ? Infinity : 1, Math.floor(roomBytes / bytesEach));
    if (isHopeless || count <= 0) return 0;
    for (const hash of needed.slice(-count)) this.open.set(hash, version);
    return count * bytesEach;
  }

  /** Returns false for a version's first chunk that has come raw. Storing it would only waste room. */
  note({ hash, bytes, form }: CheckedChunk): boolean {
    const version = this.open.get(hash);
    if (version === undefined) return true;
    this.open.delete(hash);
    this.areDone = this.open.size === 0;
    const { stored = 0, raw = 0 } = this.seen.get(version) ?? {};
    const sums = { stored: stored + (form ?? bytes).length, raw: raw + bytes.length };
    setBounded(this.seen, version, sums, VERSIONS_REMEMBERED_MAX);
    const isKept = raw > 0 || form !== undefined;
    if (!isKept) this.rawVersions += 1;
    return isKept;
  }
}
