/**
 * Finds a conflict that hides work which an earlier holder of a claim had in its files, whoever wrote
 * that work. The holder's command may have acted on it, and the next one would take that back.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { memoize } from '../../core/collections.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { OpenClash } from '../../crdt/text/clashes.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import { commitKey, includes, type CommitRef, type Frontier } from '../../repo/history/api.js';
import { nodeAtFrontier } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { commitsOfConflict } from '../../tree/conflicts/conflictSides.js';
import { holdsFrom } from './holdersWork.js';
import { editsOnlyIn } from '../../tree/text/editedBase.js';

export function findConflictHidingWork(
  replica: Replica,
  ledger: Ledger,
  claimed: NodeId,
  conflicts: readonly Conflict[],
): Conflict | undefined {
  const states = conflicts.length === 0 ? [] : statesOfHolders(ledger, claimed);
  const isHidingEdits = memoize(Infinity, (node: NodeId) => hidesEdits(replica, node, states));
  return conflicts.find((conflict) =>
    conflict.kind === 'text'
      ? isHidingEdits(conflict.node)
      : hidesWrites(replica, conflict, states),
  );
}

/**
 * The commits that each earlier holder had when its claim began, and when it ended. A request hands
 * in all commits of its copy, and a claim fetches all that were handed in before it.
 */
function statesOfHolders(ledger: Ledger, claimed: NodeId): readonly Frontier[] {
  const moments = new Set(holdsFrom(ledger, claimed, 0).flatMap(({ entry, end }) => [entry, end]));
  const handedIn = new Map<LogId, number>();
  const states: Frontier[] = [];
  let isNew = false;
  for (const { index, outcome } of moments.size === 0 ? [] : ledger.effects(0)) {
    for (const [log, seq] of outcome.outcome === 'rejected' ? [] : ledger.basisOf(index)) {
      if (includes(handedIn, { log, seq })) continue;
      handedIn.set(log, seq);
      isNew = true;
    }
    if (!isNew || !moments.has(index)) continue;
    states.push(new Map(handedIn));
    isNew = false;
  }
  return states;
}

/** A holder that had both sides didn't have the hidden one in its files. */
function hidesWrites(replica: Replica, conflict: Conflict, states: readonly Frontier[]): boolean {
  const { shown, hidden } = commitsOfConflict(replica, conflict);
  // The group has decided what shows. An overruled write would otherwise stop every later command.
  if (shown.length === 0) return false;
  const isIn = (ref: CommitRef, side: readonly CommitRef[]): boolean =>
    side.some((newest) => replica.history.inPast(ref, newest));
  const earlier = Array.from(liveOpLocationsOnNode(replica, conflict.node), ({ ref }) => ref);
  const work = [...hidden, ...earlier.filter((ref) => isIn(ref, hidden) && !isIn(ref, shown))];
  const hasBoth = (state: Frontier): boolean => shown.every((ref) => includes(state, ref));
  return states.some((state) => work.some((ref) => includes(state, ref)) && !hasBoth(state));
}

/** A later edit can change which version a text shows, so this looks at what each holder saw. */
function hidesEdits(replica: Replica, node: NodeId, states: readonly Frontier[]): boolean {
  const { view, fold } = replica;
  const editsBehind = (clashes: readonly OpenClash[]): readonly CommitRef[] => {
    const hiding = clashes.filter(({ keptOnly }) => keptOnly === undefined);
    const pairs = new Map(
      hiding.map((each) => [`${commitKey(each.lostBy)} ${commitKey(each.keptBy)}`, each]),
    );
    return [...pairs.values()].flatMap(({ lostBy, keptBy }) => [
      lostBy,
      ...editsOnlyIn(replica, node, [lostBy], [keptBy]),
    ]);
  };
  const hidden = editsBehind(fold.documents.clashes(node));
  const commits = Array.from(liveOpLocationsOnNode(replica, node), ({ ref }) => ref);
  const countIn = (state: Frontier): number => commits.filter((ref) => includes(state, ref)).length;
  // The states only grow, so those with as many commits on the file have the same version of it.
  const versions = new Map(states.map((state) => [countIn(state), state]));
  return [...versions.values()].some((state) => {
    const had = hidden.filter((ref) => includes(state, ref));
    if (had.length === 0) return false;
    const heads = nodeAtFrontier(replica, node, state).view.record(node).document?.heads ?? [];
    const then = fold.documents.clashesAt(node, view.record(node).document, heads);
    const unseen = new Set(editsBehind(then).map(commitKey));
    return had.some((ref) => !unseen.has(commitKey(ref)));
  });
}
