/**
 * Merges edits of a file that at least one side stores whole, for example if it is too long for a
 * strong request. `plan.ts` merges texts that have versions of their own.
 */
import { pathKey } from '../../crdt/registry.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import type { Replica } from '../../repo/replica.js';
import { classifyContent, CLASSIFY_HEAD_BYTES } from '../text/content.js';
import type { TreeEntry } from '../snapshot/entry.js';
import {
  decodeText,
  encodeText,
  mergeEolAndBom,
  type EolAndBom,
} from '../../core/text/textForm.js';
import { renderDocumentAtPath, lastTextOnDisk, type RenderedFile } from '../text/renderFile.js';
import { recordedOrCurrentBase } from '../text/editedBase.js';
import type { Schema } from '../fields/schema.js';
import { BODY_FIELD_PATH } from '../../core/model/op.js';

type Text = EolAndBom & { readonly text: string };

/**
 * Merges the user's edits with the content that the strong log has set since. Null if one of them
 * isn't mergeable text, if the edited version isn't here any more, or if both sides changed the
 * same place.
 */
export function mergeWithStrongContent(
  replica: Replica,
  schema: Schema,
  known: TreeEntry,
  shown: RenderedFile,
  edited: Uint8Array,
): Uint8Array | null {
  if (replica.view.record(known.node).strong?.fields.has(pathKey(BODY_FIELD_PATH)) !== true)
    return null;
  const mergeable = (bytes: Uint8Array): Text | null => {
    const { path } = known;
    const head = bytes.subarray(0, CLASSIFY_HEAD_BYTES);
    const kind = classifyContent(path, bytes.byteLength, head, schema.mergeOf(path));
    const decoded = decodeText(bytes);
    return kind === 'text' && decoded.ok ? decoded : null;
  };
  const mine = mergeable(edited);
  const theirs = mine === null ? null : mergeable(shown.read());
  const before = theirs === null ? null : textBefore(replica, known, mergeable);
  if (mine === null || theirs === null || before === null) return null;
  const merged = mergeFile(known.path, before.text, theirs.text, mine.text);
  return merged.clashes.length > 0
    ? null
    : encodeText(merged.text, mergeEolAndBom(before, mine, theirs));
}

/** The text on disk when the file last matched its worknode. */
function textBefore(
  replica: Replica,
  known: TreeEntry,
  mergeable: (bytes: Uint8Array) => Text | null,
): Text | null {
  const { fold, view } = replica;
  if (known.base === null) {
    const ref = fold.wholeTexts.strongBlob(known.node, known.hash);
    const bytes = ref === null ? null : view.blob(ref);
    return bytes === null ? null : mergeable(bytes);
  }
  const base = recordedOrCurrentBase(replica, known.node, known.base);
  const text = lastTextOnDisk(replica, known, base);
  if (text === null) return null;
  return { text: renderDocumentAtPath(text, known.path, base.fields).text, ...base.form };
}
