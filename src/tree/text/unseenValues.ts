/**
 * A value that somebody typed before a rename to `.md` is only text, and no field. A concurrent edit of
 * that key writes the field, and so would hide the value without a conflict.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import type { Replica } from '../../repo/replica.js';
import { isScalar, type FieldValue } from '../fields/field.js';
import { fieldChangeOps } from '../fields/fieldOps.js';
import { contestedValues } from '../fields/frontMatterValues.js';
import type { RenderedDocument } from './renderFields.js';
import { fieldShown } from './renderFile.js';

/** Such values in the present text, if the user has changed their keys between `opened` and `saved`. */
export function unseenTextValues(
  replica: Replica,
  node: NodeId,
  opened: RenderedDocument,
  saved: string,
): ReadonlyMap<string, FieldValue> {
  const unseen = new Map<string, FieldValue>();
  const text = replica.view.text(node);
  if (text === opened.docText) return unseen;
  for (const [key, value] of contestedValues(opened.text, text, saved)) {
    const isText = fieldShown(replica, node, key) === undefined;
    if (isText && value !== undefined && isScalar(value)) unseen.set(key, value);
  }
  return unseen;
}

/** Puts a write of each such value before the user's `changes`, which then conflict with it. */
export function withUnseenValues(
  replica: Replica,
  opened: RenderedDocument,
  saved: string,
  changes: readonly Op[],
): readonly Op[] {
  const writes = changes.flatMap((op) =>
    op.op === 'field' && op.type === register.number ? op : [],
  );
  if (writes.length === 0) return changes;
  const { node } = writes[0]!;
  const unseen = [...unseenTextValues(replica, node, opened, saved)]
    .filter(([key]) => writes.some(({ path }) => path[0] === key))
    .flatMap(([key, value]) => fieldChangeOps(replica, node, [key], 'register', undefined, value));
  return [...unseen, ...changes];
}
