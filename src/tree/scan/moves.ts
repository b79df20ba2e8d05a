/** A scan together with its moves, which `identity/findMoves.ts` finds. */
import { unreadSignature, type TreeEntry } from '../snapshot/entry.js';
import type { ScannedItem, ScanResult } from './scan.js';
import { isInRecycleBin } from './temporaryNames.js';

export interface DetectedMoves {
  /** New path to the entry that moved there. */
  readonly moved: ReadonlyMap<string, TreeEntry>;
  /** New paths that match several vanished ones. They count as new. */
  readonly ambiguous: readonly string[];
  /** Paths whose file may be another document than its worknode's (`commit/replacement.ts`). */
  readonly doubtful: ReadonlySet<string>;
}

export interface Findings {
  readonly found: ScanResult;
  readonly moves: DetectedMoves;
}

/** Obsidian, Logseq and a NAS delete a file by moving it to such a folder. */
export function isInTrash(path: string): boolean {
  return /(?:^|\/)\.trash(?:\/|$)/i.test(path) || isInRecycleBin(path);
}

/** An entry at another path, with a stamp that makes the next scan read the file. */
export function unchangedItem(
  { type, hash, stamp, privacy }: TreeEntry,
  path: string,
): ScannedItem {
  const isPrivate = privacy && privacy.isPrivate !== privacy.hasOwnMode;
  const mode = { isPrivate, closed: privacy?.wasClosed && {} };
  const stat = { ...(stamp ?? unreadSignature(false)), kind: type, mtimeMs: -1, ...mode };
  return { path, type, stat, hash: type === 'folder' ? '' : hash };
}
