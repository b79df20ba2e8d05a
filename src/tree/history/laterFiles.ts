/**
 * What an exact restore removes: the files and folders that the restored state didn't have. `wn undo`
 * brings the committed content back, and `wn restore --saved` the drafts.
 */
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FoldedState } from '../../repo/past/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { ViewEntry } from '../../repo/view.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { joinPath, parentPath, isAtOrBelow } from '../paths/names.js';
import type { TreeState } from '../snapshot/state.js';
import { statOf } from '../write/onDisk.js';
import { whyCounterStays } from './decidedNumbers.js';
import { isCommitted, prepareBackup, type Drafts } from './savedVersions.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

export interface LaterFiles {
  /** A folder comes after what is in it. */
  readonly removable: ReadonlySet<string>;
  readonly kept: readonly HeldPath[];
}

/** Looks at `tops` and all below them. Of the uncommitted changes there, only `drafts` may go. */
export function findLaterFiles(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  tops: readonly string[],
  drafts: Drafts,
): LaterFiles {
  const { replica, dir } = work;
  const omitted = new OmittedFolders(replica);
  const later = new Map<string, ViewEntry | null>();
  for (const path of drafts.keys())
    if (!wasThere(past, path, statOf(dir, path)?.kind)) later.set(path, null);
  for (const top of tops)
    for (const entry of laterEntries(replica, past, top)) later.set(entry.path, entry);
  const removable = new Set<string>();
  const kept: HeldPath[] = [];
  const explained = new Set<string>();
  const named = new Set(tops);
  for (const path of [...later.keys()].sort().reverse()) {
    const entry = later.get(path) ?? null;
    if ((entry !== null && omitted.has(entry)) || statOf(dir, path) === null) continue;
    const why =
      (entry === null || named.has(path) ? null : whyCounterStays(replica, past, entry)) ??
      whyKept(work, state, { path, node: entry?.node, isDraft: drafts.has(path) }, removable);
    if (why === null) removable.add(path);
    else {
      // A folder that stays for a file that is reported needs no line of its own.
      if (!explained.has(path)) kept.push(heldPath('not_restored', path, why));
      explained.add(parentPath(path));
    }
  }
  return { removable, kept };
}

/** The later files that are still committed after the restore, and that `reported` doesn't explain. */
export function undeletedLaterFiles(
  { replica }: WorkCopy,
  past: FoldedState,
  top: string,
  reported: readonly HeldPath[],
): readonly HeldPath[] {
  const omitted = new OmittedFolders(replica);
  const paths = new Set(reported.map(({ path }) => path));
  const why = say`its deletion isn’t committed, so other copies keep it; see ${wn('status')}`;
  return laterEntries(replica, past, top)
    .filter((entry) => entry.type !== 'folder' && !omitted.has(entry))
    .filter(({ path }) => !isAtOrBelow(path, paths))
    .map(({ path }) => heldPath('not_restored', path, why));
}

/** Today's entries whose path was free then, or had a folder in place of a file or the reverse. */
export function laterEntries(
  { view }: FoldedState,
  past: FoldedState,
  top: string,
): readonly ViewEntry[] {
  const own = top === '' ? null : view.entry(top);
  return [...(own === null ? [] : [own]), ...view.walk(top)].filter(
    ({ path, type }) => !wasThere(past, path, type),
  );
}

function wasThere({ view }: FoldedState, path: string, type: string | undefined): boolean {
  const then = view.entry(path);
  return then !== null && (then.type === 'folder') === (type === 'folder');
}

function whyKept(
  { replica, dir }: WorkCopy,
  { entries }: TreeState,
  { path, node, isDraft }: { path: string; node: NodeId | undefined; isDraft: boolean },
  removable: ReadonlySet<string>,
): string | null {
  if (node !== undefined && !replica.author.may(['delete'], [node]))
    return 'this device may not delete it';
  if (!isDraft && !isCommitted(dir, entries.get(path)))
    return 'it has changes that aren’t committed, so it stays';
  const inside = statOf(dir, path)?.kind === 'folder' ? (dir.list(path) ?? []) : [];
  const other = inside.find(({ name }) => !removable.has(joinPath(path, name)));
  return other === undefined ? null : `it has ${other.name}, which isn’t committed, so it stays`;
}

/** Returns the paths that were changed since they were found, and so stay. */
export async function removeLaterFiles(
  work: WorkCopy,
  state: TreeState,
  paths: Iterable<string>,
  drafts: Drafts,
): Promise<readonly HeldPath[]> {
  const { dir } = work;
  const isRemoved = async (path: string): Promise<boolean> => {
    const over = statOf(dir, path);
    if (over === null) return true;
    if (over.kind === 'folder') return dir.removeFolder(path);
    if (!drafts.has(path) && !isCommitted(dir, state.entries.get(path))) return false;
    const backup = drafts.has(path) ? await prepareBackup(work, state, path, drafts.get(path)) : {};
    dir.remove(path, { over, ...backup });
    return true;
  };
  const why = 'another program has just changed it; restore it again';
  const stayed: HeldPath[] = [];
  for (const path of paths)
    if (!(await isRemoved(path))) stayed.push(heldPath('not_restored', path, why));
  return stayed;
}
