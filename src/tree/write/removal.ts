/** Removes files and folders that no longer show at their path, but nothing that the user made. */
import type { FileRemoval, WorkDir } from '../../core/ports.js';
import { isText } from '../../core/phrase.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { mayFoldNames, nameCollisionKey } from '../paths/names.js';
import { catchPathFault, compareWithDisk, statOf } from './onDisk.js';
import { keptNewPathTest, readPrivateRecord } from '../private/record.js';
import { scan } from '../scan/scan.js';
import type { WritePlanInput } from './plan.js';
import type { TreeState } from '../snapshot/state.js';
import { refusedByDisk, type UnwrittenPath } from '../paths/holds.js';

/** Returns the paths whose entries can be dropped. Keeps the files that the user has edited. */
export function removeFiles(
  { dir, state }: WritePlanInput,
  entries: readonly TreeEntry[],
  faults: Map<string, UnwrittenPath>,
): readonly string[] {
  const gone: string[] = [];
  const files: FileRemoval[] = [];
  for (const entry of entries) {
    const { path } = entry;
    catchPathFault(faults, path, () => {
      const over = statOf(dir, path);
      const seen = compareWithDisk(dir, entry);
      if (seen.is === 'edited') return;
      if (over === null || seen.is !== 'same' || isSpelledElsewhere(dir, state, entry))
        gone.push(path);
      else files.push({ path, over });
    });
  }
  const results = dir.removeAll(files);
  for (const [at, { path }] of files.entries()) {
    const result = results[at];
    if (isText(result)) faults.set(path, refusedByDisk(path, result));
    else if (result === true) gone.push(path);
  }
  return gone;
}

/** Whether the file has another spelling now, on a file system that ignores the difference. */
function isSpelledElsewhere(
  { traits }: WorkDir,
  { entries, leftovers }: TreeState,
  { path }: TreeEntry,
): boolean {
  if (!mayFoldNames(traits)) return false;
  const folded = nameCollisionKey(path, traits);
  return [...entries.keys()].some(
    (other) =>
      other !== path && !leftovers.has(other) && nameCollisionKey(other, traits) === folded,
  );
}

/**
 * Removes a folder if it is empty, and returns whether its entry can be dropped. Not if it still
 * holds tracked files, or if others deleted it while the user added files. A folder with only
 * ignored files stays on disk, untracked.
 */
export function removeFolder(
  { replica, dir, state, nowMs }: WritePlanInput,
  { path }: TreeEntry,
  removed: readonly string[],
  isDeleted: boolean,
): boolean {
  if (dir.stat(path)?.kind !== 'folder' || dir.removeFolder(path)) return true;
  const cleared = new Set(removed);
  const isTracked = (other: string): boolean => other.startsWith(`${path}/`) && !cleared.has(other);
  if ([...state.entries.keys()].some(isTracked)) return false;
  if (!isDeleted) return true;
  const isKept = keptNewPathTest(readPrivateRecord(replica.ports.storage).kept);
  return scan(dir, state, { under: [path], nowMs: nowMs(), isKept }).added.length === 0;
}
