/**
 * Pairs the files that a rename has taken elsewhere. The exception is a program that saves by
 * renaming: it moves the old file to a backup's name, or a temporary file over it. The document then
 * stays at its path.
 */
import type { ScannedItem } from '../scan/scan.js';
import { isUntouched, type TreeEntry } from '../snapshot/entry.js';
import { isMadeUpName, isSideName, type Matching } from './matching.js';

/** A new file with this share of the lines is rather a copy that was edited than a new document. */
const EDITED_COPY_SHARE = 0.9;
/** A program renames its temporary file within this time. */
const TEMPORARY_MS = 2_000;
/** If the name is evidence too, the program may take this long, as when a virus scanner holds it up. */
const MADE_UP_NAME_MS = 30_000;
/** As in `app.log.1` and `app.log-20260131.gz`. */
const ROTATED = /[.-]\d[^/]*$/;

interface Rename {
  readonly entry: TreeEntry;
  readonly item: ScannedItem;
}

export function pairByInode(matching: Matching): void {
  const renames = findRenames(matching).filter(
    (rename) => isCredible(matching, rename) && !isTemporaryFile(matching, rename),
  );
  const byOldPath = new Map(renames.map((rename) => [rename.entry.path, rename]));
  const newPaths = new Set(renames.map(({ item }) => item.path));
  // A save moves the older backups on, too. So each chain of renames is followed from its start.
  for (const first of renames.filter(({ entry }) => !newPaths.has(entry.path))) {
    let rename: Rename | undefined = first;
    while (rename !== undefined && isBackup(matching, rename, first.entry.path)) {
      byOldPath.delete(rename.entry.path);
      rename = byOldPath.get(rename.item.path);
    }
  }
  for (const { entry, item } of byOldPath.values()) {
    // The rename of a folder leaves the stamps of its files as they were.
    if (matching.pair(entry, item) && isUntouched(entry, item.stat)) item.assumeHash?.(entry.hash);
  }
}

/** Hard links share an inode, so they are left to the other evidence. */
function findRenames(matching: Matching): readonly Rename[] {
  const { entries, items } = matching;
  const isFile = ({ type }: TreeEntry | ScannedItem): boolean => type !== 'folder';
  const now = Map.groupBy([...items.values()].filter(isFile), ({ stat }) =>
    matching.inodeKey(stat),
  );
  const before = Map.groupBy([...entries.values()].filter(isFile), ({ stamp }) =>
    matching.inodeKey(stamp),
  );
  return [...before].flatMap(([key, [entry, ...linked]]) => {
    const [item, ...others] = (key === null ? undefined : now.get(key)) ?? [];
    if (entry === undefined || item === undefined || linked.length + others.length > 0) return [];
    return entry.path !== item.path && entry.type === item.type ? [{ entry, item }] : [];
  });
}

/**
 * A scan may hold no untouched file that shows a new numbering. Files that one program wrote in the
 * same tick of the clock can then pass for each other, so their other traits must fit a rename, too.
 */
function isCredible(matching: Matching, { entry, item }: Rename): boolean {
  const { birthtimeMs, mtimeMs } = item.stat;
  const hasBytes = (): boolean => item.hash === entry.hash;
  if (birthtimeMs === 0) return hasBytes();
  const isWritten = mtimeMs !== entry.stamp?.mtimeMs && mtimeMs > (entry.stamp?.ctimeMs ?? 0);
  const own = matching.reused.get(item.path)?.entry;
  const mayBeInPlace = isWritten && own?.stamp?.birthtimeMs === birthtimeMs;
  if (!mayBeInPlace || !matching.mayBeEdited(own, matching.before(own))) return true;
  matching.doubtful.add(item.path);
  return !hasBytes();
}

/** If the renamed file was the next version of the one that it has replaced, pairs those two. */
function isTemporaryFile(matching: Matching, { entry, item }: Rename): boolean {
  const replaced = matching.atPath(item.path)?.entry;
  if (replaced === undefined || matching.reused.has(entry.path)) return false;
  if (!isSideName(entry.path, item.path)) {
    if (!matching.input.commitsEachSave || !isWrittenForSave(matching, { entry, item }, replaced))
      return false;
    matching.doubtful.add(item.path);
  }
  return matching.pair(replaced, item);
}

/** Whether the file was written just before its rename, which set its ctime. An older file has moved. */
function isWrittenForSave(
  matching: Matching,
  { entry, item }: Rename,
  replaced: TreeEntry,
): boolean {
  const { birthtimeMs, mtimeMs, ctimeMs } = item.stat;
  if (isMadeUpName(entry.path, item.path))
    return Math.max(birthtimeMs, mtimeMs) > ctimeMs - MADE_UP_NAME_MS;
  const isYoung = birthtimeMs > Math.max(ctimeMs - TEMPORARY_MS, replaced.stamp?.ctimeMs ?? 0);
  // A binary file has no lines that could show it to be another document.
  return isYoung && (replaced.base === null || matching.continues(replaced, item));
}

/** Whether a program has put the old version aside, to delete it once the new one is in its place. */
function isPutAside(matching: Matching, { entry, item }: Rename, successor: ScannedItem): boolean {
  const isAtOnce = Math.abs(successor.stat.ctimeMs - item.stat.ctimeMs) < MADE_UP_NAME_MS;
  return matching.input.commitsEachSave && isAtOnce && isMadeUpName(item.path, entry.path);
}

/** If the renamed file is a backup of the document at `saved`, pairs its entry with its old path. */
function isBackup(matching: Matching, { entry, item }: Rename, saved: string): boolean {
  const successor = matching.reused.get(entry.path)?.item;
  if (successor === undefined) return false;
  // Paired already, as the target of a temporary file.
  if (matching.pairs.get(entry.path) === entry) return true;
  if (isSideName(item.path, saved)) {
    const mayBeLog = entry.base !== null && ROTATED.test(item.path.slice(saved.length));
    if (mayBeLog && !matching.continues(entry, successor)) return false;
  } else {
    const isSaved =
      entry.path === saved &&
      (isPutAside(matching, { entry, item }, successor) ||
        matching.continues(entry, successor, EDITED_COPY_SHARE));
    if (!isSaved) return false;
    matching.doubtful.add(entry.path);
  }
  return matching.pair(entry, successor);
}
