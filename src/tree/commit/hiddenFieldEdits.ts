/**
 * Brings back edits of the front matter that a concurrent change hides. A field hides an edit of
 * the text that it is rendered over. A rename to an ending such as `.txt` hides an edit of a field,
 * and so does front matter that isn't valid. `mergeForms.ts` commits the result.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  asField,
  crdtOfShown,
  equalFieldsOrUnset,
  isList,
  isScalar,
  type FieldOrUnset,
  type FieldValue,
} from '../fields/field.js';
import { fieldChangeOps, fieldOps } from '../fields/fieldOps.js';
import { isSameValue, valuesIn, type FrontMatterValues } from '../fields/frontMatterValues.js';
import { parseFrontMatterFields } from '../fields/frontMatter.js';
import { whyOpIgnored } from '../fields/owned.js';
import { flowText } from '../fields/yamlText.js';
import { renderFieldsIntoText, supportsFields } from '../text/renderFields.js';
import { fieldShown, fieldsShown, textHeadsOf } from '../text/renderFile.js';
import { textOps } from '../text/textOps.js';
import type { KeepingEdit } from './keepEdited.js';

/** A worknode at the newest of its concurrent changes, oldest first, and at their common past. */
export interface ConcurrentVersions {
  readonly node: NodeId;
  readonly path: string;
  readonly base: FoldedState;
  readonly sides: readonly FoldedState[];
}

/** A quick test that spares most files the look into their past. */
export function mayHideFieldEdits(
  replica: Replica,
  node: NodeId,
  path: string,
  heads: readonly CommitRef[],
): boolean {
  const { view, history } = replica;
  const { placed, document } = view.record(node);
  if (placed === null || view.content(node).kind !== 'text') return false;
  if (view.strongText(node) !== null) return false;
  const isConcurrent = (ref: CommitRef | null): boolean =>
    ref !== null && heads.some((head) => !history.inPast(ref, head));
  const fields = fieldsShown(replica, node);
  const isRenamed = isConcurrent(commitOfStamp(history, placed.at));
  if (isRenamed)
    return fields.size > 0 || (supportsFields(path) && valuesIn(view.text(node)).size > 0);
  if (fields.size === 0 || !supportsFields(path)) return false;
  if (document?.heads.some(isConcurrent) !== true) return false;
  if (isBroken(replica, node)) return true;
  const isCovered = ([key, value]: [string, FieldValue | undefined]): boolean =>
    fields.has(key) && value !== undefined && !isScalar(value);
  return [...valuesIn(view.text(node))].some(isCovered);
}

export function hiddenFieldEdits(replica: Replica, versions: ConcurrentVersions): KeepingEdit {
  const isShown = supportsFields(versions.path) && !isBroken(replica, versions.node);
  const opsOf = isShown ? textEditsAsFields : fieldEditsAsText;
  return () => {
    const ops = opsOf(replica, versions).filter((op) => whyOpIgnored(replica, op) === null);
    return ops.length > 0 ? ops : null;
  };
}

/**
 * Writes values that a side typed as text into their fields. A single value that was typed before a
 * rename to `.md` becomes a field, so that another edit of it is a conflict.
 */
function textEditsAsFields(
  replica: Replica,
  { node, base, sides }: ConcurrentVersions,
): readonly Op[] {
  const before = valuesShown(base, node);
  const fields = fieldsShown(replica, node);
  const typed = sides.flatMap((side) => {
    const [values, own] = [
      valuesShown(side, node),
      showsFields(side, node) && fieldsShown(side, node),
    ];
    return [...new Set([...before.keys(), ...values.keys()])]
      .map((key) => ({ key, value: values.get(key) }))
      .filter(({ key, value }) => {
        const isField = fields.has(key) || (!own && value !== undefined && isScalar(value));
        return isField && !(own && own.has(key)) && !isSameValue(value, before.get(key));
      });
  });
  return [...Map.groupBy(typed, ({ key }) => key)].flatMap(([key, edits]) => {
    const values = edits.map(({ value }) => value);
    return opsForTypedValues(replica, node, key, before.get(key), values);
  });
}

/** Items that were added to a list or removed from it merge. Other edits of both sides conflict. */
function opsForTypedValues(
  replica: Replica,
  node: NodeId,
  key: string,
  before: FieldValue | undefined,
  typed: readonly (FieldValue | undefined)[],
): readonly Op[] {
  const field = fieldShown(replica, node, key);
  const [now, crdt] = [field === 'unset' ? undefined : field?.value, crdtOfShown(field)];
  const write = (value: FieldValue | undefined): readonly Op[] =>
    fieldOps(replica, node, new Map(field === undefined ? [] : [[key, field]]), {
      set: new Map(value === undefined ? [] : [[key, asField(value, crdt ?? 'register')]]),
      unset: new Set(value === undefined ? [key] : []),
    });
  const areLists = crdt === 'set' || typed.every((value) => value === undefined || isList(value));
  if (now !== undefined && isList(now) && areLists) {
    const merged = typed.reduce<FieldValue>(
      (list, value) => withItemEdits(list, before, value),
      now,
    );
    return isSameValue(merged, now) ? [] : write(merged);
  }
  const last = typed.at(-1);
  // A clash of the texts is listed as a conflict of the field already.
  if (isSameValue(last, now) || replica.fold.documents.clashes(node).length > 0) return [];
  if (field === undefined || isSameValue(now, before)) return write(last);
  // An edit beats a removal of the key. A write that replaces nothing conflicts with the field.
  return last === undefined
    ? []
    : fieldChangeOps(replica, node, [key], 'register', undefined, last);
}

/** Applies the change from `before` to `after` to a list. */
function withItemEdits(
  list: FieldValue,
  before: FieldValue | undefined,
  after: FieldValue | undefined,
): FieldValue {
  const [now, had, has] = [itemsOf(list), itemsOf(before), itemsOf(after)];
  return [
    ...[...now].filter(([name]) => has.has(name) || !had.has(name)),
    ...[...has].filter(([name]) => !had.has(name) && !now.has(name)),
  ].map(([, item]) => item);
}

function itemsOf(value: FieldValue | undefined): ReadonlyMap<string, FieldValue> {
  const items = value == null ? [] : isList(value) ? value : [value];
  return new Map(items.map((item) => [flowText(item), item]));
}

/**
 * Writes the changed fields into the text. If the other side has changed one of these values, too, or
 * has made them unreadable, the edit is made on the version without that change. The texts then merge
 * or clash.
 */
function fieldEditsAsText(
  replica: Replica,
  { node, base, sides }: ConcurrentVersions,
): readonly Op[] {
  const editors = sides.filter((side) => showsFields(side, node) && !isBroken(side, node));
  const [before, merged] = [fieldsShown(base, node), fieldsShown(replica, node)];
  const changed = new Map<string, FieldOrUnset>();
  for (const [key, field] of editors.flatMap((side) => [...fieldsShown(side, node)])) {
    if (equalFieldsOrUnset(field, before.get(key))) continue;
    changed.set(key, merged.get(key) ?? field);
  }
  if (changed.size === 0) return [];
  const [was, is] = [valuesShown(base, node), valuesIn(replica.view.text(node))];
  const isContested =
    isBroken(replica, node) ||
    [...changed.keys()].some((key) => !isSameValue(is.get(key), was.get(key)));
  const edited = isContested ? editors.at(-1)! : replica;
  const text = edited.view.text(node);
  const fields = isContested ? new Map([...fieldsShown(edited, node), ...changed]) : changed;
  const runs = diffToTextRuns(text, renderFieldsIntoText(text, fields).text);
  return textOps(replica, node, textHeadsOf(edited, node), runs);
}

function isBroken({ view }: FoldedState, node: NodeId): boolean {
  return !parseFrontMatterFields(view.text(node)).ok;
}

function showsFields({ view }: FoldedState, node: NodeId): boolean {
  return supportsFields(view.record(node).placed?.name ?? '');
}

/** The values that a version's file has in its front matter, as fields or as text. */
function valuesShown(version: FoldedState, node: NodeId): FrontMatterValues {
  const text = version.view.text(node);
  if (!showsFields(version, node)) return valuesIn(text);
  return valuesIn(renderFieldsIntoText(text, fieldsShown(version, node)).text);
}
