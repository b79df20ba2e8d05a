/**
 * Reads front matter under keys that no field claims. A list or mapping there is text until
 * somebody changes it as a field. Readers see a field either way.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Folded } from '../../repo/past.js';
import { fromValue, type FieldValue } from '../fields/field.js';
import { parseFields, type FrontMatterEntry } from '../fields/frontMatter.js';
import { readFieldsOf } from '../fields/latestDate.js';
import { supportsFields } from './renderFields.js';

/** The text's values for `keys`. The caller checks whether they are fields by now. */
export function valuesInText(
  folded: Folded,
  node: NodeId,
  keys: readonly string[],
): ReadonlyMap<string, FieldValue> {
  const values = new Map<string, FieldValue>();
  if (keys.length === 0) return values;
  for (const { key, value } of entriesInText(folded, node)) {
    if (value !== undefined && keys.includes(key)) values.set(key, value);
  }
  return values;
}

function entriesInText({ view }: Folded, node: NodeId): readonly FrontMatterEntry[] {
  const matter = parseFields(view.text(node));
  return matter.ok ? matter.entries : [];
}

/**
 * A field of the worknode at `path`, as readers see it; undefined if there is none. A file that got
 * another ending may still hold former fields. Such fields don't show, since the text has gone on
 * without them.
 */
export function readField(
  folded: Folded,
  node: NodeId,
  path: string,
  name: string,
): FieldValue | undefined {
  if (!supportsFields(path)) return undefined;
  const own = readFieldsOf(folded, node).get(name);
  if (own !== undefined) return own.value === undefined ? undefined : fromValue(own.value);
  return valuesInText(folded, node, [name]).get(name);
}

/** The fields of a worknode as readers see them, sorted by name. */
export function readFields(
  folded: Folded,
  node: NodeId,
  path: string,
): ReadonlyMap<string, FieldValue> {
  const fields = new Map<string, FieldValue>();
  if (!supportsFields(path)) return fields;
  const own = readFieldsOf(folded, node);
  for (const [name, { value }] of own) if (value !== undefined) fields.set(name, fromValue(value));
  for (const { key, value } of entriesInText(folded, node)) {
    if (value !== undefined && !own.has(key)) fields.set(key, value);
  }
  return new Map([...fields].sort(([a], [b]) => (a < b ? -1 : 1)));
}
