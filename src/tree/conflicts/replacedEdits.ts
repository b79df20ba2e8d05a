/**
 * Edits of a document that another device has replaced meanwhile. The file shows them, inside the
 * new document. Somebody decides whether they stay or are undone.
 */
import type { LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import type { OpSink } from '../../repo/draft.js';
import { changesOfReplaced, liveOpsOnNode, type NodeOp } from '../../repo/fold/api.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { inverseOf, type NotUndonePart } from '../history/inverse.js';
import { textAt } from '../text/renderFile.js';
import type { SideName } from './chooseSide.js';

/** The commits that changed text or fields, oldest first. A move fits the new document, too. */
export function editsOfReplaced(replica: Replica, node: NodeId): readonly CommitRef[] {
  const { history, view } = replica;
  const crossed = changesOfReplaced(history, view.record(node));
  if (crossed.length === 0) return [];
  const ops = [...liveOpsOnNode(replica, node)].filter(({ ref }) =>
    crossed.some(
      ({ change, marked }) =>
        ref.log === change.log && (ref.seq === change.seq || !history.inPast(ref, marked)),
    ),
  );
  // If both sides replaced it with the same text, nothing has gone into another document.
  const isReplacing = ({ op, ref }: NodeOp): boolean =>
    op.op === 'field' &&
    op.path[0] === ATTRIBUTE.replaced &&
    !crossed.some(({ change, marked }) => change === marked && ref.log === marked.log);
  const replacing = new Set(ops.filter(isReplacing).map(({ ref }) => ref.log));
  const edits = ops.filter(
    ({ op, ref }) =>
      !replacing.has(ref.log) &&
      (op.op === 'text' || (op.op === 'field' && typeof op.path[0] === 'string')),
  );
  const logs = new Set(edits.map(({ ref }) => ref.log));
  if (edits.every(({ op }) => op.op === 'text') && showsVersionOfOthers(replica, node, logs))
    return [];
  return [...new Map(edits.map(({ ref }) => [commitKey(ref), ref])).values()];
}

/** True if the edits of these logs have changed nothing, because the new document had them, too. */
function showsVersionOfOthers(replica: Replica, node: NodeId, logs: ReadonlySet<LogId>): boolean {
  const { document } = replica.view.record(node);
  const heads = document?.heads.filter(({ log }) => !logs.has(log)) ?? [];
  return heads.length > 0 && textAt(replica, node, heads) === replica.view.text(node);
}

interface ReplacedEdits {
  readonly node: NodeId;
  readonly edits: readonly CommitRef[];
}

/** For the device that replaced the document, `mine` is the file without the edits. */
export function replacedEditsDecision(
  { view, author }: Replica,
  { node, edits }: ReplacedEdits,
  take: SideName,
): 'keep' | 'undo' {
  if (take === 'kept' || take === 'lost') return take === 'kept' ? 'keep' : 'undo';
  const own = author.log ?? '';
  const isReplacer = view.record(node).touches.has(own) && edits.every(({ log }) => log !== own);
  return (take === 'mine') === isReplacer ? 'undo' : 'keep';
}

/** Ends the conflict. Returns the parts that can't be undone, which stay. */
export function settleReplacedEdits(
  replica: Replica,
  draft: OpSink,
  conflict: ReplacedEdits,
  take: SideName,
): readonly NotUndonePart[] {
  const { node, edits } = conflict;
  const undoes = replacedEditsDecision(replica, conflict, take) === 'undo';
  const inverse = undoes ? inverseOf(replica, edits, { only: new Set([node]) }) : null;
  for (const op of inverse?.ops ?? []) draft.add(op);
  // Any op on the worknode ends the conflict. This one confirms the present state.
  if (inverse === null || inverse.ops.length === 0) draft.add({ op: 'revive', node });
  return inverse?.notUndone ?? [];
}
