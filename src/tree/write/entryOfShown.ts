/** The entry that the tree state gets once a worknode's file is written. */
import type { ViewEntry } from '../../repo/view.js';
import type { Schema } from '../fields/schema.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { whyFieldsInvalid } from '../text/invalid.js';
import { supportsFields } from '../text/renderFields.js';
import type { RenderedFile, RenderedNode } from '../text/renderFile.js';

/** Front matter of this size is within all limits. */
const SHORT_FIELDS_BYTES_MAX = 16 * 1024;

export function treeEntryOf(
  { path, node, type }: Pick<ViewEntry, 'path' | 'node' | 'type'>,
  shown: RenderedNode,
  schema: Schema,
): TreeEntry {
  const hash = shown.type === 'folder' ? '' : shown.hash;
  const base = shown.type === 'file' ? shown.base : null;
  const invalid = shown.type === 'file' && isInvalid(path, shown, schema);
  return { path, node, type, stamp: null, hash, base, invalid };
}

function isInvalid(path: string, shown: RenderedFile, schema: Schema): boolean {
  if (!supportsFields(path)) return false;
  const bytes = shown.read();
  // Parsing is the slowest step. Fields that `wn` rendered always parse, so only a schema can make
  // them invalid.
  const isOurs = shown.isOnlyFields && shown.size <= SHORT_FIELDS_BYTES_MAX;
  return (
    !(isOurs && schema.typeOf(path) === null) && whyFieldsInvalid(path, bytes, schema) !== null
  );
}
