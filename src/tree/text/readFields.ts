/**
 * Reads a file's fields as users see them. That includes front matter keys that no field op has
 * written: a list or mapping is stored as text until somebody changes it as a field.
 */
import type { NodeId } from '../../core/model/ids.js';
import { lacksField, type FieldSummary } from '../../repo/fold/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import { toFieldValue, type FieldValue } from '../fields/field.js';
import type { FrontMatterEntry } from '../fields/frontMatter.js';
import { readWithHandles } from '../fields/handles.js';
import { fieldsWithDatesResolved, fieldWithDateResolved } from '../fields/latestDate.js';
import { STATUS } from '../fields/taskRules.js';
import { supportsFields } from './renderFields.js';

/**
 * The values that a document's own front matter has for `keys`. Ignores field ops, so the caller must
 * check whether a field overrides a key.
 */
export function frontMatterValuesIn(
  text: string,
  keys: readonly string[],
): ReadonlyMap<string, FieldValue> {
  const values = new Map<string, FieldValue>();
  if (!keys.some((key) => mayHaveKey(text, key))) return values;
  for (const { key, value } of entriesIn(text)) {
    if (value !== undefined && keys.includes(key)) values.set(key, value);
  }
  return values;
}

/** Names that YAML spells in only one way, unless it uses escapes. */
const PLAIN_KEY = /^(?!null$|true$|false$)[a-z_]+$/;

/** False only if the front matter lacks the key. Many times faster than parsing it. */
function mayHaveKey(text: string, key: string): boolean {
  return text.includes(key) || text.includes('\\') || !PLAIN_KEY.test(key);
}

function entriesIn(text: string): readonly FrontMatterEntry[] {
  const { matter } = readWithHandles(text);
  return matter.ok ? matter.entries : [];
}

/**
 * A field of the worknode at `path`, as readers see it; undefined if there is none. A file that got
 * another ending may still hold former fields. Such fields don't show, since the text has gone on
 * without them.
 */
export function readField(
  folded: FoldedState,
  node: NodeId,
  path: string,
  name: string,
): FieldValue | undefined {
  if (!supportsFields(path)) return undefined;
  // Only `fieldsWithDatesResolved` finds a nested field by its name with dots.
  const own = name.includes('.')
    ? fieldsWithDatesResolved(folded, node).get(name)
    : fieldWithDateResolved(folded, node, name);
  if (own !== undefined) return own.value === undefined ? undefined : toFieldValue(own.value);
  return frontMatterValuesIn(folded.view.text(node), [name]).get(name);
}

/** A worknode and the path at which it shows. A search adds the summary of a file with fields. */
export interface SummarisedFile {
  readonly node: NodeId;
  readonly path: string;
  readonly summary?: FieldSummary;
}

/** Like `readField`, but reads neither record nor text if the summary has the answer. */
export function fieldOfFile(
  folded: FoldedState,
  { node, path, summary }: SummarisedFile,
  name: string,
): FieldValue | undefined {
  if (summary !== undefined) {
    if (name === STATUS && summary.status !== null) return summary.status;
    if (lacksField(summary, name)) return undefined;
  }
  return readField(folded, node, path, name);
}

/** The fields of a worknode as readers see them, sorted by name. */
export function readFields(
  folded: FoldedState,
  node: NodeId,
  path: string,
): ReadonlyMap<string, FieldValue> {
  const fields = new Map<string, FieldValue>();
  if (!supportsFields(path)) return fields;
  const own = fieldsWithDatesResolved(folded, node);
  for (const [name, { value }] of own)
    if (value !== undefined) fields.set(name, toFieldValue(value));
  for (const { key, value } of entriesIn(folded.view.text(node))) {
    if (value !== undefined && !own.has(key)) fields.set(key, value);
  }
  return new Map([...fields].sort(([a], [b]) => (a < b ? -1 : 1)));
}
