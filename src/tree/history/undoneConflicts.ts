/**
 * Finds the undone text ops that had a part in conflicts. An undo names them, so that every device
 * lists again what they decided, and drops the versions that they wrote (`crdt/text/reverts.ts`).
 */
import type { NodeId } from '../../core/model/ids.js';
import { UNDONE_OPS_MAX, type UndoneOpRef } from '../../core/model/op.js';
import { isWaitingChange, type OpenClash } from '../../crdt/text/clashes.js';
import { sameTextOpId, type TextOpId } from '../../crdt/text/op.js';
import { clashesNotIn, hasWrittenLost } from '../../crdt/text/reverts.js';
import { belongToSameChange } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';

/** Text ops of one author that follow each other, with the texts before and after them. */
export interface TextEdit {
  readonly base: readonly TextOpId[];
  readonly ops: readonly TextOpId[];
  readonly before: string;
  readonly after: string;
}

export interface ConflictsOfUndo {
  /** The open conflicts that end, because their other version is undone. */
  readonly withdrawn: readonly OpenClash[];
  /** Newest first. After a partial undo, the text may lack a version that an op has listed. */
  readonly opsToName: (isPartial: boolean) => readonly UndoneOpRef[];
}

interface UndoneOp {
  readonly name: TextOpId;
  readonly closed: readonly OpenClash[];
  readonly hasOpened: boolean;
}

/** `unmarked`: the ops of `edits` that name no merge rules. */
export function conflictsOfUndo(
  replica: Replica,
  node: NodeId,
  edits: readonly TextEdit[],
  unmarked: readonly TextOpId[],
): ConflictsOfUndo {
  const { fold, history, view, author } = replica;
  const ops = edits.flatMap((edit) => undoneOpsOf(replica, node, edit, unmarked));
  const open = fold.documents.clashes(node);
  // If the rival hadn't seen all earlier work, an earlier version would have to take the place.
  const editOf = ({ keptBy, lostBy }: OpenClash): TextEdit | undefined =>
    edits.find(
      ({ base, ops: own }) =>
        own.some((op) => sameTextOpId(op, lostBy)) &&
        base.every((op) => history.inPast(op, keptBy)),
    );
  const hidden = [...open, ...ops.flatMap(({ closed }) => closed)].filter(editOf);
  const text = fold.documents.text(node, view.record(node).document);
  return {
    withdrawn: open.filter((clash) => {
      const edit = isWaitingChange(clash) ? undefined : editOf(clash);
      return edit !== undefined && hasWrittenLost(edit, clash, text);
    }),
    opsToName: (isPartial) =>
      ops
        .filter(
          ({ name, closed, hasOpened }) =>
            closed.length > 0 ||
            (hasOpened && !isPartial) ||
            hidden.some(({ lostBy }) => sameTextOpId(lostBy, name)),
        )
        .toReversed()
        .slice(0, UNDONE_OPS_MAX)
        .map(({ name }) => ({ ...name, log: name.log === author.writingLog() ? null : name.log })),
  };
}

/**
 * A large change has several ops, and each may decide conflicts. Readers count an unmarked op as a
 * part of the op after it.
 */
function undoneOpsOf(
  { fold, view, history }: Replica,
  node: NodeId,
  { base, ops }: TextEdit,
  unmarked: readonly TextOpId[],
): readonly UndoneOp[] {
  const clashesAt = (heads: readonly TextOpId[]): readonly OpenClash[] =>
    fold.documents.clashesAt(node, view.record(node).document, heads);
  let before = clashesAt(base);
  const isPlain = before.length === 0 && clashesAt(ops.slice(-1)).length === 0;
  const isPartOfNext = (op: TextOpId, next: TextOpId | undefined): boolean =>
    next !== undefined &&
    belongToSameChange(history, op, next) &&
    unmarked.some((each) => sameTextOpId(each, op));
  return ops
    .filter((op, at) => !isPartOfNext(op, ops[at + 1]))
    .map((name) => {
      const after = isPlain ? [] : clashesAt([name]);
      const [closed, opened] = [clashesNotIn(before, after), clashesNotIn(after, before)];
      before = after;
      return { name, closed, hasOpened: opened.length > 0 };
    });
}
