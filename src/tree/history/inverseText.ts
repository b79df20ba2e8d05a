/**
 * Undoes what a change did to a text, by the same rules as any merge. Whole units come back,
 * whatever was changed elsewhere since. A unit that was changed again stays, and is reported.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { sameTextOpId, type TextOpId } from '../../crdt/text/op.js';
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

/** `changes`: the change's ops on this document, in order. */
export function inverseText(
  replica: Replica,
  node: NodeId,
  changes: readonly TextChange[],
): TextInverse {
  const { documents } = replica.fold;
  const { document } = replica.view.record(node);
  const [first, last] = [changes[0], changes.at(-1)];
  if (document === null || first === undefined || last === undefined) {
    return { ops: [], isPartial: false };
  }
  const textAt = (heads: readonly TextOpId[]): string => documents.textAt(node, document, heads);
  const typed = [...documents.ops(node, document)].find((op) => sameTextOpId(op, headOf(first)));
  const [before, after, now] = [
    textAt(typed?.base ?? []),
    textAt([headOf(last)]),
    textAt(document.heads),
  ];
  const { text, clashes } = mergeFile(lastKnownPath(replica.view, node), after, before, now);
  const ops = text === now ? [] : textOps(replica, node, document.heads, diffToTextRuns(now, text));
  return { ops, isPartial: clashes.length > 0 };
}

function headOf({ ref, index }: TextChange): TextOpId {
  return { log: ref.log, seq: ref.seq, index };
}
