/** Which version wrote the index, and whether its rebuild has ended. */
import { encodeSeq } from './records.js';
import { INDEX_VERSION, key, type Tables } from './tables.js';

/** Stored in place of the version while the index is being rebuilt. */
export const INDEX_VERSION_REBUILDING = 0;

/** The version that the index was written with. Null if it was never completed. */
export function storedIndexVersion(tables: Tables): number | null {
  return tables.number(key.meta('version'));
}

/** True if the index has the first part of a rebuild, and this program can fold the rest. */
export function isResumable(tables: Tables): boolean {
  return tables.number(key.meta('resumable')) === INDEX_VERSION;
}

/** Makes the next process rebuild the index from the start, if this one is killed. */
export function markAsRebuilding(tables: Tables): void {
  forbidResuming(tables);
  tables.mark(key.meta('version'), encodeSeq(INDEX_VERSION_REBUILDING));
}

export function forbidResuming(tables: Tables): void {
  tables.mark(key.meta('resumable'), encodeSeq(INDEX_VERSION_REBUILDING));
}
