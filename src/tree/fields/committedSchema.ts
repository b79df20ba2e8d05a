/**
 * Reads the committed `wn.yaml`. It is the same on all devices, so it may decide what a file shows.
 * The file on disk can have uncommitted edits, and only guides commands.
 */
import { orNull } from '../../core/errors.js';
import type { FoldedState } from '../../repo/past.js';
import type { View } from '../../repo/view.js';
import { Schema } from './schema.js';
import { parseSchema } from './parseSchema.js';

export const SCHEMA_PATH = 'wn.yaml';

const parsed = new WeakMap<View, { readonly text: string; readonly schema: Schema }>();

/** An invalid schema declares nothing. */
export function committedSchema({ view }: FoldedState): Schema {
  const entry = view.entry(SCHEMA_PATH);
  const content = entry === null ? null : view.content(entry.node);
  const text = content?.kind === 'text' ? content.text : '';
  const known = parsed.get(view);
  if (known?.text === text) return known.schema;
  const schema = orNull(() => parseSchema(text)) ?? new Schema([]);
  parsed.set(view, { text, schema });
  return schema;
}
