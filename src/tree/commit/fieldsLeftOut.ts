/** Lets a commit record a file without the edits of some fields, which the group will write. */
import type { NodeId } from '../../core/model/ids.js';
import { encodeText } from '../../core/text/textForm.js';
import type { ScannedContent } from '../scan/readContent.js';
import type { ScannedItem } from '../scan/scan.js';
import type { BaseVersion } from '../snapshot/entry.js';
import { renderFieldsIntoText } from '../text/renderFields.js';
import { fileHash } from '../text/renderFile.js';
import type { CommitOptions } from './commitTypes.js';

export type ScannedText = Extract<ScannedContent, { kind: 'text' }>;

/**
 * A scanned file as if those of `fields` that are its own still had their values of `base`. The
 * file on disk differs from that, so it keeps their edits as uncommitted changes.
 */
export function withoutFieldEdits(
  { fieldsLeftOut: fields = [] }: CommitOptions,
  node: NodeId,
  base: BaseVersion,
  item: ScannedItem,
  content: ScannedText,
): { readonly item: ScannedItem; readonly content: ScannedText } {
  const names = fields.filter((field) => field.node === node).map(({ path }) => path.join('.'));
  if (names.length === 0) return { item, content };
  const before = new Map(names.map((name) => [name, base.fields.get(name) ?? 'unset'] as const));
  const { text } = renderFieldsIntoText(content.text, before);
  // No file has this time, so the next scan reads the file again.
  const stat = { ...item.stat, mtimeMs: -1 };
  const hash = fileHash(encodeText(text, content.form));
  return { item: { ...item, hash, stat }, content: { ...content, text } };
}
