/**
 * Undoes what a change did to a text, as a merge by units. Whole units come back,
 * whatever was changed elsewhere since. A unit that was changed again stays, and is reported.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { sameTextOpId, type TextOpId } from '../../crdt/text/op.js';
import { belongToSameChange } from '../../repo/history/change.js';
import type { Replica } from '../../repo/replica.js';
import type { OpOfChange } from './inverse.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { textOps } from '../text/textOps.js';

type TextChange = OpOfChange<Extract<Op, { op: 'text' }>>;

interface TextInverse {
  readonly ops: readonly Op[];
  /** Whether a part of the change stays, because it was changed again. */
  readonly isPartial: boolean;
}

/** `changes`: the ops to undo on this document, in order. */
export function inverseText(
  replica: Replica,
  node: NodeId,
  changes: readonly TextChange[],
): TextInverse {
  const { document } = replica.view.record(node);
  if (document === null) return { ops: [], isPartial: false };
  const path = lastKnownPath(replica.view, node);
  const now = replica.fold.documents.textAt(node, document, document.heads);
  let [text, isPartial] = [now, false];
  for (const { before, after } of textEdits(replica, node, changes).toReversed()) {
    const merged = mergeByUnits(path, after, before, text);
    text = merged.text;
    isPartial ||= merged.clashes.length > 0;
  }
  const ops = text === now ? [] : textOps(replica, node, document.heads, diffToTextRuns(now, text));
  return { ops, isPartial };
}

/**
 * The text before and after the ops, oldest first. Usually that is one pair. Another begins where
 * the author had received edits of others in between, so that those don't count as the author's.
 */
export function textEdits(
  { fold: { documents }, view, history }: Replica,
  node: NodeId,
  changes: readonly Pick<TextChange, 'ref' | 'index'>[],
): readonly { readonly before: string; readonly after: string }[] {
  const { document } = view.record(node);
  if (document === null) return [];
  const heads = changes.map(headOf);
  const bases = documents.basesOf(node, heads);
  const runs: { readonly base: readonly TextOpId[]; last: TextOpId }[] = [];
  for (const [at, head] of heads.entries()) {
    const base = bases[at]!;
    const run = runs.at(-1);
    const continues = (last: TextOpId): boolean =>
      belongToSameChange(history, last, head) ||
      (base.length === 1 && base.every((op) => sameTextOpId(op, last)));
    if (run !== undefined && continues(run.last)) run.last = head;
    else runs.push({ base, last: head });
  }
  return runs.map(({ base, last }) => ({
    before: documents.textAt(node, document, base),
    after: documents.textAt(node, document, [last]),
  }));
}

function headOf({ ref, index }: Pick<TextChange, 'ref' | 'index'>): TextOpId {
  return { log: ref.log, seq: ref.seq, index };
}
