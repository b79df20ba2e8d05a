/**
 * Finds changes that were meant for a document which another commit has replaced, under the same
 * worknode (`ATTRIBUTE.replaced`). They merge like any others, so somebody has to look at the result.
 */
import { ATTRIBUTE } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { commitOfStamp } from '../history/frontier.js';
import type { CommitRef, History } from '../history/history.js';
import type { NodeRecord } from './node.js';

/** The values of the attribute. The last two are for changes that arrived before the commit. */
export const REPLACEMENT = {
  /** The commit replaces the document. */
  plain: undefined,
  /** The same, and its author hadn't seen the newest change of another device. */
  overChange: true,
  /** The commit is an edit of the document that another device has replaced. */
  editOfReplaced: false,
} as const;

export interface CrossedChange {
  /** The newest commit on the worknode of the device that made the change. */
  readonly change: CommitRef;
  /** The commit with the attribute. */
  readonly marked: CommitRef;
}

/** A later commit on the worknode whose author knew both sides ends the conflict. */
export function changesOfReplaced(
  history: History,
  { fields, touches }: NodeRecord,
): readonly CrossedChange[] {
  if (touches.size < 2 || fields.size === 0) return [];
  const { entries } = fieldState(fields, [ATTRIBUTE.replaced], register);
  if (entries.length === 0) return [];
  const newest = [...touches].map(([log, seq]) => ({ log, seq }));
  return entries.flatMap(({ at, value }) => {
    const marked = commitOfStamp(history, at);
    if (marked === null) return [];
    const others = newest.filter((ref) => !history.inPast(marked, ref));
    const isNewest = (ref: CommitRef): boolean =>
      others.every((other) => other === ref || !history.inPast(ref, other));
    const isUnseen = (ref: CommitRef): boolean =>
      !history.inPast(ref, marked) || (value === REPLACEMENT.overChange && isNewest(ref));
    const later = newest.filter(
      (ref) => history.inPast(marked, ref) && (ref.log !== marked.log || ref.seq > marked.seq),
    );
    return (value === REPLACEMENT.editOfReplaced ? [marked] : others.filter(isUnseen))
      .filter((change) => !later.some((ref) => history.inPast(change, ref)))
      .map((change) => ({ change, marked }));
  });
}
