/** Finds the entries that a scan hasn't met, and whose files the user has removed. */
import { orNull } from '../../core/errors.js';
import { databasePathOf } from '../../core/sqliteFiles.js';
import { baseName, matchesPathFilter, parentPath } from '../paths/names.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isOnlyInICloud } from './placeholders.js';
import type { Walk, TrackedPaths } from './scan.js';
import { isSideFile } from './temporaryNames.js';

export function vanished({ dir, state, options, seen, inICloud }: Walk): readonly TreeEntry[] {
  const gone: TreeEntry[] = [];
  // A missing folder answers for all that was in it. Null stands for a folder that is there.
  const folders = new Map<string, boolean | null>();
  const isFolderInICloud = (folder: string): boolean | null =>
    folders.getOrInsertComputed(folder, () =>
      orNull(() => dir.stat(folder)) === null ? isOnlyInICloud(dir, folder) : null,
    );
  for (const number of namedFiles(state, options.under) ?? state.entries.unmarked(seen)) {
    if (seen[number] === 1) continue;
    const path = state.entries.pathAt(number);
    if (state.leftovers.has(path) || !matchesPathFilter(path, options.under)) continue;
    if (inICloud.has(baseName(path))) continue;
    if (isFolderInICloud(parentPath(path)) ?? isOnlyInICloud(dir, path)) continue;
    gone.push(state.entries.at(number));
  }
  // An earlier wn on another device would carry out the delete of a side file.
  const paths = new Set(gone.map(({ path }) => path));
  return gone.filter(({ path }) => !isSideFile(dir, path) || paths.has(databasePathOf(path) ?? ''));
}

/** The numbers of the entries that `under` names. Null if it names a tracked folder, or everything. */
function namedFiles(
  { entries }: TrackedPaths,
  under?: readonly string[],
): readonly number[] | null {
  if (under === undefined || under.includes('')) return null;
  const numbers = [...new Set(under)].map((path) => entries.find(path)).filter((each) => each >= 0);
  if (numbers.some((number) => entries.typeAt(number) === 'folder')) return null;
  return numbers.sort((a, b) => a - b);
}
