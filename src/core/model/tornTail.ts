/**
 * Detects a torn tail: the end of a file of records after a crash. It is an append that never
 * returned, or a file whose last blocks are zeros (delayed allocation). Damage counts as torn only
 * if an interrupted write explains it and a flipped bit doesn't. The caller knows which records
 * were acknowledged.
 */
import { crc32c } from '../encoding/crc32c.js';
import { readRecord, RECORD_HEAD_BYTES } from './frame.js';
import { FRAME_BYTES_MAX, DAMAGE_SCAN_BYTES_MAX } from '../limits.js';

/** `rest` holds the file's last bytes, starting with the first unreadable record. */
export function looksTorn(rest: Uint8Array): boolean {
  // A final zero means a block that was never written: whole records end in another byte.
  return rest.at(-1) === 0 || isCutShort(rest);
}

const SECTOR_BYTES = 512;

/**
 * Checks whether `rest`, which begins at byte `at` of its file, is left over from an append that
 * never returned. `rest` must not be empty.
 *
 * A disk writes sectors in any order. So whole records may follow one that has a hole (a sector of
 * zeros). No append starts before the previous one returned, and a flipped bit can't make a hole.
 */
export function isInterruptedAppend(rest: Uint8Array, at: number): boolean {
  return hasHole(rest, at) || (isCutShort(rest) && !hasLaterIntactRecord(rest));
}

/** Checks whether some sector of the first record has only zeros within the record. */
function hasHole(rest: Uint8Array, at: number): boolean {
  const head = new Uint8Array(RECORD_HEAD_BYTES);
  head.set(rest.subarray(0, RECORD_HEAD_BYTES));
  const length = new DataView(head.buffer).getUint32(0, true);
  const end = Math.min(rest.byteLength, Math.max(RECORD_HEAD_BYTES + length, SECTOR_BYTES));
  for (let from = 0; from < end;) {
    const next = (Math.floor((at + from) / SECTOR_BYTES) + 1) * SECTOR_BYTES - at;
    if (rest.subarray(from, next).every((byte) => byte === 0)) return true;
    from = next;
  }
  return false;
}

/**
 * Checks whether the record's length exceeds the remaining bytes. If the checksum matches these
 * bytes, the record is whole and only its length was damaged.
 */
export function isCutShort(rest: Uint8Array): boolean {
  if (rest.byteLength < RECORD_HEAD_BYTES) return true;
  const view = new DataView(rest.buffer, rest.byteOffset, rest.byteLength);
  const length = view.getUint32(0, true);
  if (length > FRAME_BYTES_MAX || RECORD_HEAD_BYTES + length <= rest.byteLength) return false;
  return crc32c(rest.subarray(RECORD_HEAD_BYTES)) !== view.getUint32(4, true);
}

/**
 * Checks whether a whole record follows the one at 0. Every payload is a CBOR list (major type 4),
 * which saves most checksums. Returns true if checking costs more than the limit, since only
 * crafted bytes do.
 */
export function hasLaterIntactRecord(rest: Uint8Array): boolean {
  const view = new DataView(rest.buffer, rest.byteOffset, rest.byteLength);
  let budget = DAMAGE_SCAN_BYTES_MAX;
  for (let at = 1; at + RECORD_HEAD_BYTES < rest.byteLength; at++) {
    if ((rest[at + RECORD_HEAD_BYTES] ?? 0) >> 5 !== 4) continue;
    const length = view.getUint32(at, true);
    if (at + RECORD_HEAD_BYTES + length > rest.byteLength) continue;
    if (readRecord(rest, at).ok) return true;
    budget -= Math.min(length, FRAME_BYTES_MAX);
    if (budget < 0) return true;
  }
  return false;
}
