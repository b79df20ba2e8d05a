/**
 * An entry mark names the last entry of the strong log that a commit's author had. Like a claim
 * mark, it is a control group without ops, so earlier versions fold the commit as if it had none.
 *
 *   salt = 4 ‖ index of the entry (5, big-endian) ‖ recoveries up to that entry (5) ‖ zeros (5)
 */
import { markSaltsOf } from './claimMark.js';
import type { Commit, OpGroup } from './commit.js';
import { markedSalt, saltAfterMark } from './saltMarks.js';

const SALT_BYTES = 16;
const NUMBER_BYTES = 5;

export interface EntryMark {
  readonly index: number;
  /** A recovery can drop entries and use their indexes again, so the index alone is ambiguous. */
  readonly recoveries: number;
}

export function entryMarkSalt({ index, recoveries }: EntryMark): Uint8Array {
  const salt = Buffer.alloc(SALT_BYTES);
  salt.set(markedSalt('entry'));
  salt.writeUIntBE(index, 1, NUMBER_BYTES);
  salt.writeUIntBE(recoveries, 1 + NUMBER_BYTES, NUMBER_BYTES);
  return Uint8Array.from(salt);
}

export function decodeEntryMark(salt: Uint8Array): EntryMark {
  const bytes = Buffer.from(salt);
  const index = bytes.readUIntBE(1, NUMBER_BYTES);
  return { index, recoveries: bytes.readUIntBE(1 + NUMBER_BYTES, NUMBER_BYTES) };
}

export function entryMarkOf(commit: Commit, groups: readonly (OpGroup | null)[]): EntryMark | null {
  const salt = markSaltsOf(commit, groups).find((each) => saltAfterMark(each, 'entry'));
  return salt === undefined ? null : decodeEntryMark(salt);
}

/** True if a strong log that ends at `other` lacks the entry, and no recovery has dropped it. */
export function isLaterEntry(mark: EntryMark, other: EntryMark): boolean {
  if (mark.recoveries !== other.recoveries) return mark.recoveries > other.recoveries;
  return mark.index > other.index;
}
