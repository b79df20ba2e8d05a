/** Spares a scan the reading of files whose folder was renamed. That leaves their stamps as they are. */
import { orNull } from '../../core/errors.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { baseName, parentPath } from '../paths/names.js';
import type { TreeEntries } from '../snapshot/entries.js';

/** Returns a function that gives the recorded hash of a file at a new path; null if it must be read. */
export function carriedHashFinder(
  dir: WorkDir,
  entries: TreeEntries,
): (path: string, stat: FileStat) => string | null {
  const formerPaths = new Map<string, string | null>();
  let byInode: ReadonlyMap<number | undefined, string> | undefined;
  const formerPathOf = (folder: string): string | null => {
    if (folder === '' || entries.has(folder)) return null;
    byInode ??= new Map(
      entries.folderNumbers().map((at) => [entries.at(at).stamp?.ino, entries.pathAt(at)]),
    );
    const ino = orNull(() => dir.stat(folder))?.ino ?? 0;
    return ino === 0 ? null : (byInode.get(ino) ?? null);
  };
  return (path, stat) => {
    const folder = parentPath(path);
    const former = formerPaths.getOrInsertComputed(folder, () => formerPathOf(folder));
    const known = former === null ? -1 : entries.findIn(former, baseName(path));
    return known >= 0 && entries.isUntouched(known, stat) ? entries.hashAt(known) : null;
  };
}
