/** Works out the version of a card that the author of an edit saw. */
import { isDeepStrictEqual } from 'node:util';
import { orNull, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { unpackKnownBase } from '../../tree/commit/editBody.js';
import { applyAssignments, parseValue, type Assignment } from '../../tree/fields/assignments.js';
import { isValidFieldKey, type FieldOrUnset } from '../../tree/fields/field.js';
import type { BaseVersion } from '../../tree/snapshot/entry.js';
import { currentBase } from '../../tree/text/renderFile.js';
import { decodeEditVersion } from '../common/editVersion.js';
import { fieldValueAsJson } from './fieldInfo.js';
import type { BoardSession } from './session.js';
import type { CardEdit, Json } from './types.js';

export interface EditBase extends BaseVersion {
  /** True if the edit builds on changes of the same part that weren't saved when it was made. */
  readonly isOnUnsent: boolean;
}

/** The saved fields that the author of an edit has loaded, without the unsent changes on top. */
export function loadedFields(
  replica: Replica,
  node: NodeId,
  version: string,
): BaseVersion['fields'] {
  const stored = decodeEditVersion(version)?.stored ?? version;
  if (stored === '') return new Map();
  return unpackKnownBase(replica, node, Buffer.from(stored, 'base64url')).fields;
}

/** Throws `invalid` if this copy doesn't know the version. */
export function baseOfEdit(
  { repository: { replica, work }, receipts }: BoardSession,
  { node, path }: ViewEntry,
  edit: CardEdit,
): EditBase {
  const unpack = (version: string): BaseVersion =>
    unpackKnownBase(replica, node, Buffer.from(version, 'base64url'));
  const seen = decodeEditVersion(edit.version);
  if (seen === null) return { ...unpack(edit.version), isOnUnsent: false };
  const current = currentBase(replica, node);
  const stored = seen.stored === '' ? null : unpack(seen.stored);
  if ('body' in edit) {
    const saved = seen.texts
      .map((key) => receipts.find(key))
      .find((receipt) => receipt?.node === node && receipt.heads !== null);
    const { textBase = seen.stored } = seen;
    // Without any known version, the text counts as new, so that it overwrites nothing.
    const heads = saved?.heads ?? (textBase === '' ? [] : unpack(textBase).heads);
    return { ...(stored ?? current), heads, isOnUnsent: saved !== undefined };
  }
  const schema = work.schemaInForce();
  const asField = (name: string, value: Json): FieldOrUnset => {
    const now = current.fields.get(name) ?? 'unset';
    if (now !== 'unset' && isDeepStrictEqual(fieldValueAsJson(now.value), value)) return now;
    const assign = () =>
      applyAssignments(toAssignments({ [name]: value }), current.fields, schema, path, null);
    return orNull(assign)?.set.get(name) ?? 'unset';
  };
  const fields = new Map<string, FieldOrUnset>(stored?.fields ?? schema.defaultsOf(path, null));
  const names = Object.keys(edit.set).filter((name) => Object.hasOwn(seen.fields, name));
  for (const name of names) fields.set(name, asField(name, seen.fields[name] as Json));
  return { ...current, fields, isOnUnsent: names.some((name) => seen.unsent.includes(name)) };
}

/** Converts the JSON values of an edit to assignments like those of `wn set`. */
export function toAssignments(set: Readonly<Record<string, Json>>): readonly Assignment[] {
  return Object.entries(set).map(([key, value]) => {
    if (!isValidFieldKey(key) || key.trim() !== key) {
      throw new WnError('invalid', `a field can’t be called ${JSON.stringify(key)}`, {
        safe: 'nothing was changed',
        hint: 'choose another name',
      });
    }
    return { key, operator: '=', text: toFieldText(value) };
  });
}

/** Writes a value as YAML. Quotes a string only if YAML would misread it, such as `"7"`. */
function toFieldText(value: Json): string {
  if (value === null) return '';
  const isPlain = typeof value === 'string' && value !== '' && parseValue(value) === value;
  return isPlain ? value : JSON.stringify(value);
}
