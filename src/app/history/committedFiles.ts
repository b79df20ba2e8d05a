/** What a command has just committed, in files and lines. Reads only a bounded part of a large commit. */
import type { NodeId } from '../../core/model/ids.js';
import { commitByPrefix, commitsOfChange } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { diffOfStretch, type FileStretch } from '../../tree/versions/commitDiffs.js';
import { Versions, type AnyCommit } from '../../tree/versions/versions.js';
import { countChangedLines, type ChangedLineCounts } from './changes.js';

const FILES_NAMED_MAX = 10;
export const FILES_COUNTED_MAX = 2_000;

export interface CommittedFiles {
  /** The first changed files by path. A folder is listed if it has moved, or if no file has changed. */
  readonly named: readonly ChangedLineCounts[];
  /** The number of further files. */
  readonly more: number;
  /** True if the commit has more than `FILES_COUNTED_MAX` files and folders, so `more` is too low. */
  readonly isCut: boolean;
  /**
   * Paths that the commit concerns without changing them, as when it keeps one side of a conflict. They
   * get the rows that `named` leaves.
   */
  readonly unchanged: readonly string[];
  /** The number of files that weren't found unchanged. */
  readonly changed: number;
}

/** `index` is that of a strong commit's entry. All commits made here must be flushed first. */
export function committedFiles(replica: Replica, commit: string, index?: number): CommittedFiles {
  const versions = new Versions(replica);
  const { view } = replica;
  const { byNode, isCut } = stretchesByNode(versions, commit, index);
  const isFolder = (node: NodeId): boolean => view.typeOf(node) === 'folder';
  const isMoved = (node: NodeId): boolean =>
    view.record(node).moves.length > 0 &&
    byNode.get(node)!.some((one) => diffOfStretch(versions, one)?.diff.change === 'moved');
  const all = [...byNode.keys()];
  const files = all.filter((node) => !isFolder(node) || isMoved(node));
  const sorted = (files.length > 0 ? files : all)
    .map((node) => ({ node, path: lastKnownPath(view, node) }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
  const named: ChangedLineCounts[] = [];
  const unchanged: string[] = [];
  for (const { node, path } of sorted) {
    if (named.length === FILES_NAMED_MAX) break;
    const diffs = byNode.get(node)!.flatMap((one) => diffOfStretch(versions, one) ?? []);
    const [counts] = countChangedLines(diffs);
    if (counts === undefined) unchanged.push(path);
    else named.push(isFolder(node) ? asFolder(counts) : counts);
  }
  return {
    named,
    more: Math.max(0, sorted.length - FILES_NAMED_MAX),
    isCut,
    unchanged: unchanged.slice(0, FILES_NAMED_MAX - named.length),
    changed: sorted.length - unchanged.length,
  };
}

/** Under a claim, a command may change one file in an ordinary commit and then in a strong one. */
function stretchesByNode(
  versions: Versions,
  commit: string,
  index: number | undefined,
): { readonly byNode: ReadonlyMap<NodeId, readonly FileStretch[]>; readonly isCut: boolean } {
  const { history, strong } = versions.replica;
  const byNode = new Map<NodeId, FileStretch[]>();
  const last = commitByPrefix(history, commit);
  for (const part of last === null ? [] : commitsOfChange(history, last)) {
    if (byNode.size > FILES_COUNTED_MAX) return { byNode, isCut: true };
    for (const node of versions.nodesIn(part)) {
      const first: AnyCommit = byNode.get(node)?.[0]?.first ?? part;
      byNode.set(node, [{ node, first, last: last! }]);
    }
  }
  if (index === undefined || index > strong.index) return { byNode, isCut: false };
  const entry = strong.history.commit(index);
  for (const node of new Set(entry.writes.map((write) => write.node)))
    byNode.set(node, [...(byNode.get(node) ?? []), { node, first: entry, last: entry }]);
  return { byNode, isCut: false };
}

function asFolder({ path, from, ...counts }: ChangedLineCounts): ChangedLineCounts {
  return { ...counts, path: `${path}/`, ...(from !== undefined && { from: `${from}/` }) };
}
