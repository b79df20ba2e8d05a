/**
 * Records a file whose new ending turns fields into text, or text into fields. That would hide changes
 * which have arrived and weren't written to the file, so the commit merges them in first.
 */
import { decodeText, encodeText } from '../../core/text/textForm.js';
import type { ScannedContent } from '../scan/readContent.js';
import { packBase, unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { readStrongSentFiles } from '../text/strongSentFiles.js';
import { mergeEdits } from '../write/mergeEdits.js';
import { isUpToDate } from '../write/upToDate.js';
import type { RecordState } from './record.js';

/** `write` records a content as an edit of an entry. */
export async function recordMerged(
  { replica, schema, put, texts }: RecordState,
  from: TreeEntry,
  found: ScannedContent,
  write: (content: ScannedContent, edited: TreeEntry) => void,
): Promise<void> {
  const { base, node } = from;
  if (found.kind !== 'text' || base === null || isUpToDate(replica, from))
    return write(found, from);
  const sent = await readStrongSentFiles(replica.ports.storage);
  const merged = mergeEdits(
    { replica, schema, sent },
    from,
    from,
    encodeText(found.text, found.form),
  );
  const decoded = merged === null ? null : decodeText(merged.bytes);
  if (merged === null || decoded?.ok !== true) return write(found, from);
  const { text, eol, bom } = decoded;
  const index = put.length;
  write({ kind: 'text', text, form: { eol, bom } }, { ...from, base: merged.base });
  // The file keeps its old base until the merged text is on disk. Otherwise, if that write failed, the
  // next commit would take the arrived changes back.
  const entry = put[index];
  if (entry?.base == null || unpackBase(entry.base).exact) return;
  put[index] = { ...entry, base: packBase({ ...unpackBase(base), exact: false }) };
  texts.delete(node);
}
