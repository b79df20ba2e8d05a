/**
 * What an exact restore removes: the files and folders that the restored state didn't have. Only
 * committed content goes, so that `wn undo` brings all of it back.
 */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { WorkDir } from '../../core/ports.js';
import type { FoldedState } from '../../repo/past/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { ViewEntry } from '../../repo/view.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { joinPath, type SkippedPath, isAtOrBelow } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { compareWithDisk, statOf } from '../write/onDisk.js';
import { whyCounterStays } from './decidedNumbers.js';

export interface LaterFiles {
  /** A folder comes after what is in it. */
  readonly removable: ReadonlySet<string>;
  readonly kept: readonly SkippedPath[];
}

/** Looks at `tops` and all below them. Commit the changes there first. */
export function findLaterFiles(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  tops: readonly string[],
): LaterFiles {
  const { replica, dir } = work;
  const omitted = new OmittedFolders(replica);
  const removable = new Set<string>();
  const kept: SkippedPath[] = [];
  for (const entry of tops.flatMap((top) => laterEntries(replica, past, top)).toReversed()) {
    const { path } = entry;
    if (omitted.has(entry) || statOf(dir, path) === null) continue;
    const why =
      (tops.includes(path) ? null : whyCounterStays(replica, past, entry)) ??
      whyKept(work, state, entry, removable);
    if (why === null) removable.add(path);
    // A folder that stays for a file that is reported needs no line of its own.
    else if (!kept.at(-1)?.path.startsWith(`${path}/`)) kept.push({ path, why });
  }
  return { removable, kept };
}

/** The later files that are still committed after the restore, and that `reported` doesn't explain. */
export function undeletedLaterFiles(
  { replica }: WorkCopy,
  past: FoldedState,
  top: string,
  reported: readonly SkippedPath[],
): readonly SkippedPath[] {
  const omitted = new OmittedFolders(replica);
  const paths = new Set(reported.map(({ path }) => path));
  const why = say`its deletion isn’t committed, so other copies keep it; see ${wn('status')}`;
  return laterEntries(replica, past, top)
    .filter((entry) => entry.type !== 'folder' && !omitted.has(entry))
    .filter(({ path }) => !isAtOrBelow(path, paths))
    .map(({ path }) => ({ path, why }));
}

/** Today's entries whose path was free then, or had a folder in place of a file or the reverse. */
export function laterEntries(
  { view }: FoldedState,
  past: FoldedState,
  top: string,
): readonly ViewEntry[] {
  const own = top === '' ? null : view.entry(top);
  return [...(own === null ? [] : [own]), ...view.walk(top)].filter(({ path, type }) => {
    const then = past.view.entry(path);
    return then === null || (then.type === 'folder') !== (type === 'folder');
  });
}

function whyKept(
  { replica, dir }: WorkCopy,
  { entries }: TreeState,
  { node, path, type }: ViewEntry,
  removable: ReadonlySet<string>,
): string | null {
  if (!replica.author.may(['delete'], [node])) return 'this device may not delete it';
  const known = entries.get(path);
  if (known === undefined || compareWithDisk(dir, known).is !== 'same')
    return 'it has changes that aren’t committed, so it stays';
  const inside = type === 'folder' ? (dir.list(path) ?? []) : [];
  const other = inside.find(({ name }) => !removable.has(joinPath(path, name)));
  return other === undefined ? null : `it has ${other.name}, which isn’t committed, so it stays`;
}

/** Returns the paths that were changed since they were found, and so stay. */
export function removeLaterFiles(
  dir: WorkDir,
  { entries }: TreeState,
  paths: Iterable<string>,
): readonly SkippedPath[] {
  const isRemoved = (path: string): boolean => {
    const [known, over] = [entries.get(path), statOf(dir, path)];
    if (over === null) return true;
    if (over.kind === 'folder') return dir.removeFolder(path);
    if (known === undefined || compareWithDisk(dir, known).is !== 'same') return false;
    dir.remove(path, { over });
    return true;
  };
  const why = 'another program has just changed it; restore it again';
  return [...paths].filter((path) => !isRemoved(path)).map((path) => ({ path, why }));
}
