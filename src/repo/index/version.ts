/** Which version wrote the index, and whether its rebuild has ended. */
import { decodeSeq, encodeSeq } from './records.js';
import { INDEX_VERSION, key, type Tables } from './tables.js';

/** Stored in place of the version while the index is being rebuilt. */
export const INDEX_VERSION_REBUILDING = 0;

/** The version that the index was written with. Null if it was never completed. */
export function storedIndexVersion(tables: Tables): number | null {
  const version = tables.get(key.meta('version'));
  return version === undefined ? null : decodeSeq(version);
}

/** True if the index has the first part of a rebuild, and this program can fold the rest. */
export function isResumable(tables: Tables): boolean {
  const version = tables.get(key.meta('resumable'));
  return version !== undefined && decodeSeq(version) === INDEX_VERSION;
}

export function forbidResuming(tables: Tables): void {
  tables.mark(key.meta('resumable'), encodeSeq(INDEX_VERSION_REBUILDING));
}
