/**
 * Late work as a conflict: changes under a claim that the next holder began without. The file shows
 * them. Somebody decides whether they stay or are undone.
 */
import { claimKey } from '../../core/model/claimMark.js';
import type { NodeId } from '../../core/model/ids.js';
import type { OpSink } from '../../repo/draft.js';
import type { LateWork } from '../../repo/fold/api.js';
import {
  belongToSameChange,
  commitKey,
  commitsOfChange,
  type CommitRef,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { inverseOf, type NotUndonePart } from '../history/inverse.js';
import { lastKnownPath } from '../paths/lastPath.js';

export interface LateConflict extends LateWork {
  readonly node: NodeId;
  readonly path: string;
  readonly kind: 'late';
}

export type LateWorkDecision = 'keep' | 'undo';

/** A deleted file is listed only if the late work deleted it. Other late work on it shows nowhere. */
export function lateConflicts(
  { fold, view, history }: Replica,
  nodes: readonly NodeId[] = fold.lateWork.nodes(),
): readonly LateConflict[] {
  const lateWorkOn = fold.lateWork.reader();
  return nodes.flatMap((node) => {
    const { shown, deletes } = view.record(node);
    const hasDeleted = (change: CommitRef): boolean =>
      deletes.some((deleted) => belongToSameChange(history, deleted, change));
    return lateWorkOn(node)
      .filter(({ changes }) => shown || changes.some(hasDeleted))
      .map((work) => ({ ...work, node, path: lastKnownPath(view, node), kind: 'late' as const }));
  });
}

/**
 * What `mine` and `theirs` mean. For the next holder, `mine` is the file without the late work. For
 * the author and everybody else, it is the file as it shows. If one device held both claims, the
 * author is the copy that did the work.
 */
export function lateWorkDecision(
  { device, author }: Replica,
  { claim, next, changes }: LateWork,
  take: 'mine' | 'theirs',
): LateWorkDecision {
  const isAuthor = claim.owner === device && changes.some(({ log }) => log === author.continuedLog);
  const isNextHolder = next.owner === device && !isAuthor;
  return (take === 'mine') === isNextHolder ? 'undo' : 'keep';
}

/** The commits of the late changes, in order. */
export function commitsOfLateWork({ history }: Replica, work: LateWork): readonly CommitRef[] {
  return work.changes.flatMap((change) => commitsOfChange(history, change));
}

/**
 * Adds the decisions to an ordinary draft. Returns the parts that can't be undone, because somebody
 * has changed them since. Those stay, and the conflict is settled all the same.
 */
export function settleLateWork(
  replica: Replica,
  draft: OpSink,
  conflicts: readonly LateConflict[],
  take: 'mine' | 'theirs',
): readonly NotUndonePart[] {
  const undone = conflicts.filter((each) => lateWorkDecision(replica, each, take) === 'undo');
  const notUndone: NotUndonePart[] = [];
  const changed = new Set<NodeId>();
  for (const { commits, nodes } of groupedByCommits(replica, undone)) {
    const inverse = inverseOf(replica, commits, { only: nodes });
    for (const op of inverse.ops) {
      draft.add(op);
      if ('node' in op) changed.add(op.node);
    }
    notUndone.push(...inverse.notUndone);
  }
  for (const { node, claim } of conflicts) {
    // A decision counts only with an op on its worknode. This one confirms the present state.
    const op = replica.view.record(node).shown ? 'revive' : 'delete';
    if (!changed.has(node)) draft.add({ op, node });
    changed.add(node);
    draft.mark?.({ kind: 'settled', key: claimKey(claim.entry, node) });
  }
  return notUndone;
}

/**
 * Worknodes with the same late commits are undone together, so that those commits are read once.
 * Each worknode is in one group, even if several claims have late work on it.
 */
function groupedByCommits(
  replica: Replica,
  conflicts: readonly LateConflict[],
): readonly { readonly commits: readonly CommitRef[]; readonly nodes: ReadonlySet<NodeId> }[] {
  const timeOf = (ref: CommitRef): bigint => replica.history.record(ref)?.hlc ?? 0n;
  const byNode = [...Map.groupBy(conflicts, ({ node }) => node)].map(([node, works]) => {
    const all = works.flatMap((work) => commitsOfLateWork(replica, work));
    const distinct = [...new Map(all.map((ref) => [commitKey(ref), ref])).values()];
    return { node, commits: distinct.sort((a, b) => (timeOf(a) < timeOf(b) ? -1 : 1)) };
  });
  const groups = Map.groupBy(byNode, ({ commits }) => commits.map(commitKey).join());
  return [...groups.values()].map((group) => ({
    commits: group[0]?.commits ?? [],
    nodes: new Set(group.map(({ node }) => node)),
  }));
}
