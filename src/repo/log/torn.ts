/**
 * Detects a torn tail: the end of a log after a crash. An interrupted append may leave only its
 * first bytes, a file of the right length that ends in zeros (delayed allocation), or both.
 *
 * If the acknowledged end is known, everything after it may be cut, unless it contains an intact
 * commit. If it is unknown, the end counts as torn only if an interrupted write explains it and a
 * flipped bit doesn't. In doubt it is damage, so that an acknowledged commit is never cut.
 */
import { equalBytes } from '../../core/bytes.js';
import { hasLaterIntactRecord, isCutShort, looksTorn } from '../../core/model/tornTail.js';
import { isBefore, SEGMENT_MAGIC, type LogOffset } from './segment.js';

/**
 * Checks whether `rest` may be cut. `rest` holds the tail's last bytes, from the first unreadable
 * record at `at` on. An offset of 0 means that the segment's header is unreadable. Pass null for
 * `acknowledged` if it is unknown.
 */
export function isTorn(rest: Uint8Array, at: LogOffset, acknowledged: LogOffset | null): boolean {
  if (acknowledged !== null && isBefore(at, acknowledged)) return false;
  return (acknowledged !== null || tailLooksTorn(rest, at.offset)) && !hasLaterIntactRecord(rest);
}

function tailLooksTorn(rest: Uint8Array, fileOffset: number): boolean {
  if (fileOffset > 0 || rest.at(-1) === 0) return looksTorn(rest);
  const magic = rest.subarray(0, SEGMENT_MAGIC.byteLength);
  if (!equalBytes(magic, SEGMENT_MAGIC.subarray(0, magic.byteLength))) return false;
  return isCutShort(rest.subarray(magic.byteLength));
}
