/** What commits did to files, as their author saw it. Merged changes of others don't show. */
import type { NodeId } from '../../core/model/ids.js';
import type { CommitRef } from '../../repo/history/api.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { comparedFileIn } from '../history/changes.js';
import { compareFiles, type FileComparison } from '../history/compare.js';
import type { AnyCommit, Versions } from './versions.js';

/** Commits of one author on one file, with no change of anybody else between them. */
export interface FileStretch {
  readonly node: NodeId;
  readonly first: AnyCommit;
  readonly last: AnyCommit;
}

export interface DiffWithVersions extends FileComparison {
  readonly node: NodeId;
}

/**
 * Groups commits of one log, oldest first, by file. A file gets several stretches if edits of others
 * arrived in between. A moved folder counts as the files in it.
 */
export function stretchesOf(
  versions: Versions,
  commits: readonly CommitRef[],
  only: ReadonlySet<NodeId> | null,
): readonly FileStretch[] {
  const { replica } = versions;
  const isFolder = (node: NodeId): boolean => replica.view.typeOf(node) === 'folder';
  const byNode = new Map<NodeId, Set<CommitRef>>();
  for (const ref of commits) {
    const named = only === null ? versions.nodesIn(ref) : versions.nodesAmong(only, ref);
    const moved = replica.index.nodesEverBelow(versions.foldersMovedIn(ref), isFolder);
    for (const node of [...named, ...moved])
      if (only?.has(node) !== false)
        byNode.set(node, (byNode.get(node) ?? new Set<CommitRef>()).add(ref));
  }
  return [...byNode].flatMap(([node, [...left]]) => {
    const stretches: FileStretch[] = [];
    while (left.length > 0) {
      const own = left.splice(-versions.lastStretch(node, left).length);
      stretches.push({ node, first: own[0]!, last: own.at(-1)! });
    }
    return stretches.reverse();
  });
}

/** Sorted by path. Lazy, because the texts of an import may not fit into memory. */
export function* changesIn(
  versions: Versions,
  stretches: readonly FileStretch[],
): Generator<DiffWithVersions> {
  const files = [...Map.groupBy(stretches, ({ node }) => node)]
    .filter(([node]) => versions.replica.view.typeOf(node) !== 'folder')
    .map(([node, own]) => {
      const { view } = versions.stateAt(versions.after(own.at(-1)!.last));
      // A patch must delete a file before it adds another one at the same path.
      return { own, order: lastKnownPath(view, node) + (view.entryOf(node) === null ? '' : '\0') };
    })
    .sort((a, b) => (a.order < b.order ? -1 : 1));
  for (const stretch of files.flatMap(({ own }) => own)) {
    const change = diffOfStretch(versions, stretch);
    if (change !== null) yield change;
  }
}

/** Null if the worknode is the same afterwards. */
export function diffOfStretch(
  versions: Versions,
  { node, first, last }: FileStretch,
): DiffWithVersions | null {
  const after = comparedFileIn(versions.stateAt(versions.after(last)), node);
  const before = comparedFileIn(versions.stateAt(versions.before(first)), node);
  const diff = compareFiles(before, after);
  return diff && { node, diff, before, after };
}
