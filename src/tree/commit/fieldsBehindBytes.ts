/**
 * A save can turn a note into bytes: it is binary now, in another encoding, or too large for a text.
 * Bytes show no fields. So a field that somebody has changed meanwhile would vanish, although the fold
 * sees no conflict. `mergeForms.ts` commits an edit that makes it one.
 */
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { pathKey, shownFieldAt, shownFields, type ShownField } from '../../crdt/registry.js';
import { entryMarkAt } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { makeFieldOp } from '../fields/fieldOps.js';
import { fieldsWithIgnoredWrites } from '../fields/overruled.js';
import { hasContentConflict } from '../text/contentSides.js';
import { supportsFields } from '../text/renderFields.js';
import { fieldsShown, renderDocumentAtPath } from '../text/renderFile.js';
import { wholeTextWrites } from '../text/wholeTextWrites.js';
import type { KeepingEdit } from './keepEdited.js';
import { replaceTextOps } from './setFields.js';

/** True if the file shows bytes whose author hadn't seen the last change of one of its fields. */
export function hidesFieldChange(replica: Replica, node: NodeId, path: string): boolean {
  if (!supportsFields(path)) return false;
  const { fields } = replica.view.record(node);
  const body = shownFieldAt(fields, BODY_FIELD_PATH);
  if (body?.value === undefined || replica.view.content(node).kind === 'text') return false;
  return shownFields(fields).some(
    (field) => typeof field.path[0] === 'string' && isUnseenBy(replica, node, field, body.at),
  );
}

function isUnseenBy(replica: Replica, node: NodeId, field: ShownField, bodyAt: Stamp): boolean {
  const { history, index, view, fold } = replica;
  const [ofField, ofBody] = [commitOfStamp(history, field.at), commitOfStamp(history, bodyAt)];
  if (ofField !== null && ofBody !== null) return !history.inPast(ofField, ofBody);
  const decided = view.record(node).strong?.fields;
  const fieldIndex = decided?.get(pathKey(field.path))?.index ?? 0;
  if (ofBody !== null)
    return fieldIndex > (entryMarkAt(history, ofBody)?.index ?? index.strongIndexSeenAt(ofBody));
  const body = decided?.get(pathKey(BODY_FIELD_PATH));
  if (body === undefined) return false;
  return ofField === null ? fieldIndex > body.index : fold.unseen.missed(node, body, ofField);
}

/** Writes the note with its fields as a version that competes with the bytes. Null if one does already. */
export function conflictWithFields(
  replica: Replica,
  node: NodeId,
  path: string,
): KeepingEdit | null {
  const { strong, fields } = replica.view.record(node);
  const withFields = (text: string): string =>
    renderDocumentAtPath(text, path, fieldsShown(replica, node)).text;
  if (strong === null) {
    if (hasContentConflict(replica, node)) return null;
    return (draft) => replaceTextOps({ replica }, draft, node, withFields(replica.view.text(node)));
  }
  const isListed = [...shownFields(fields), ...fieldsWithIgnoredWrites(replica, node)].some(
    (field) => pathKey(field.path) === pathKey(BODY_FIELD_PATH) && field.losers.length > 0,
  );
  if (isListed) return null;
  const [[, last] = []] = [...wholeTextWrites(replica, node)].sort(([a], [b]) => (a < b ? 1 : -1));
  const value = withFields(last?.text ?? replica.view.text(node));
  return () => [makeFieldOp(replica, node, BODY_FIELD_PATH, register, { replaces: [], value })];
}
