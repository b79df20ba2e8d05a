/** The files that differ between two states, for `wn diff`. */
import { currentStateOf, possiblyDifferingNodes, type StateAtMoment } from '../../repo/past/api.js';
import { comparedFileIn, compareViews, compareViewWithDisk } from '../../tree/history/changes.js';
import { compareFiles, type FileComparison } from '../../tree/history/compare.js';
import { byPath } from '../../tree/paths/names.js';
import type { Repository } from '../workspace/repository.js';

/** `after` is null for the files on disk. Sorted by path. A moved folder is one change. */
export async function diffFiles(
  { replica, work }: Repository,
  before: StateAtMoment,
  after: StateAtMoment | null,
  under: readonly string[] | undefined,
): Promise<readonly FileComparison[]> {
  const { progress } = replica;
  const touched = await progress.interruptible(() =>
    possiblyDifferingNodes(replica, before, after ?? currentStateOf(replica), under),
  );
  return after === null
    ? compareViewWithDisk(work, work.schemaInForce(), before, touched, under)
    : progress.interruptible(() => compareViews(before, after, touched, under));
}

/** Replaces each moved folder by the moves of its files, because Git knows only files. */
export function withFilesOfMovedFolders(
  before: StateAtMoment,
  changes: readonly FileComparison[],
): readonly FileComparison[] {
  const isMovedFolder = ({ diff, after }: FileComparison): boolean =>
    diff.from !== undefined && after?.type === 'folder';
  const listed = new Set(changes.map((change) => change.before?.path));
  const files = changes.filter((change) => !isMovedFolder(change));
  // The deepest folder comes first, because it says where its files have gone.
  const folders = changes
    .filter(isMovedFolder)
    .map(({ diff }) => ({ from: diff.from!, to: diff.path }))
    .sort((a, b) => b.from.length - a.from.length);
  for (const { from, to } of folders) {
    for (const { node, path, type } of before.view.walk(from)) {
      if (type === 'folder' || listed.has(path)) continue;
      listed.add(path);
      const was = comparedFileIn(before, node);
      const is = was && { ...was, path: to + path.slice(from.length) };
      const diff = compareFiles(was, is);
      if (diff !== null) files.push({ diff, before: was, after: is });
    }
  }
  // A patch must delete a file before it adds another one at the same path.
  const rank = ({ after }: FileComparison): number => (after === null ? 0 : 1);
  return files.sort((a, b) =>
    a.diff.path === b.diff.path ? rank(a) - rank(b) : byPath(a.diff, b.diff),
  );
}
