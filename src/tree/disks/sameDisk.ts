/** Decides whether a mounted disk is the one whose files the tree state records. */
import type { Mount } from '../../core/mounts.js';
import type { WorkDir } from '../../core/ports.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { compareWithDisk, statIfReadable, unlessPathFault } from '../write/onDisk.js';

export interface DiskPlaces {
  readonly dir: WorkDir;
  readonly entries: TreeEntries;
}

/**
 * `before` is undefined for a mount that is new, or that an earlier version hasn't noted. A disk with
 * a complete copy of the files counts as the same, since no commit could lose anything by it.
 */
export function isSameDisk(places: DiskPlaces, { path, id }: Mount, before?: Mount): boolean {
  if (id !== null && id === before?.id) return true;
  const hasIds = id !== null || typeof before?.id === 'string';
  return (hasIds ? hasRecordedInode : hasAnyFile)(places, path) || hasAllFiles(places, path);
}

/** Whether one of the files that are recorded at or below `path` is there, or else is below `now`. */
export function hasAnyFile(places: DiskPlaces, path: string, now = path): boolean {
  return someEntry(places, path, (entry) => {
    const moved = now + entry.path.slice(path.length);
    return entry.type !== 'folder' && statIfReadable(places.dir, moved)?.kind === entry.type;
  });
}

function hasRecordedInode(places: DiskPlaces, path: string): boolean {
  return someEntry(places, path, ({ path: at, stamp }) => {
    const stat = stamp !== null && stamp.birthtimeMs > 0 ? statIfReadable(places.dir, at) : null;
    return stat !== null && stat.ino === stamp?.ino && stat.birthtimeMs === stamp.birthtimeMs;
  });
}

function hasAllFiles(places: DiskPlaces, path: string): boolean {
  const isMissing = (entry: TreeEntry): boolean => statIfReadable(places.dir, entry.path) === null;
  const differs = (entry: TreeEntry): boolean =>
    unlessPathFault(() => compareWithDisk(places.dir, entry))?.is !== 'same';
  // The first pass reads no file.
  return !someEntry(places, path, isMissing) && !someEntry(places, path, differs);
}

function someEntry(places: DiskPlaces, path: string, test: (entry: TreeEntry) => boolean): boolean {
  const { entries } = places;
  const entry = entries.peek(path);
  if (entry === undefined) return false;
  if (test(entry)) return true;
  const inside = entry.type === 'folder' ? entries.within(path) : [];
  return inside.some((number) => someEntry(places, entries.pathAt(number), test));
}
