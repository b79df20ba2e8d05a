/**
 * What inode numbers prove. Many drivers, such as those of exFAT and sshfs, number the files again
 * at each mount. A file can then have the number that was recorded for its neighbour.
 */
import type { FileStat } from '../../core/ports.js';
import { baseName, parentPath } from '../paths/names.js';
import type { ScanResult } from '../scan/scan.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { StatSignature, TreeEntry } from '../snapshot/entry.js';

/**
 * Equal for a file before and after a rename. Inodes are reused, so a time must match, too: that of
 * birth, or on a disk without one, that of the last write. Null if there is no such time.
 */
export function inodeKey(stat: StatSignature | null): string | null {
  if (stat === null || stat.ino === 0) return null;
  if (stat.birthtimeMs > 0) return `${stat.ino} ${stat.birthtimeMs}`;
  return stat.mtimeMs > 0 ? `${stat.ino} ${stat.mtimeMs} ${stat.size}` : null;
}

/** Whether a program has written into the recorded file, instead of putting another in its place. */
export function isWrittenInPlace({ stamp }: Pick<TreeEntry, 'stamp'>, stat: FileStat): boolean {
  return stamp?.ino === stat.ino && stamp.birthtimeMs === stat.birthtimeMs;
}

interface InodeSurvey {
  /** False if a file that nobody has touched has another number now. */
  readonly isStable: boolean;
  /** Paths with their recorded bytes, but in a file that another folder has brought along. */
  readonly broughtAlong: readonly TreeEntry[];
}

/** Looks at the files that have kept path and bytes, but not their inode number. */
export function surveyInodes(
  { modified, vanished, restamped }: ScanResult,
  tracked: TreeEntries,
  stat: (path: string) => FileStat | null,
): InodeSurvey {
  const renumbered = restamped.flatMap((now) => {
    const was = now.type === 'folder' ? null : tracked.get(now.path)?.stamp;
    return was && now.stamp && was.ino !== now.stamp.ino ? [{ now, was, is: now.stamp }] : [];
  });
  if (renumbered.length === 0) return { isStable: true, broughtAlong: [] };
  const keyOf = (path: string, stamp: StatSignature | null): string =>
    `${inodeKey(stamp)} ${baseName(path)}`;
  const left = new Set(
    [...vanished, ...modified, ...renumbered.map(({ now }) => now)].flatMap(({ path }) => {
      const stamp = tracked.get(path)?.stamp ?? null;
      return inodeKey(stamp) === null ? [] : keyOf(path, stamp);
    }),
  );
  const isReplaced = (folder: string): boolean => {
    const [entry, found] = [tracked.get(folder), stat(folder)];
    return entry?.stamp != null && found !== null && !isWrittenInPlace(entry, found);
  };
  const broughtAlong: TreeEntry[] = [];
  for (const { now, was, is } of renumbered) {
    const hasMovedHere = left.has(keyOf(now.path, is));
    if (hasMovedHere && isReplaced(parentPath(now.path))) broughtAlong.push(now);
    // A file that was copied or written again has another ctime.
    if (!hasMovedHere && was.ctimeMs === is.ctimeMs) return { isStable: false, broughtAlong: [] };
  }
  return { isStable: true, broughtAlong };
}
