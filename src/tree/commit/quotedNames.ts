/** Gives a commit the saved text with quotes around its typed `@name`s; see `textToCommit`. */
import { encodeText } from '../../core/text/textForm.js';
import type { OpSink } from '../../repo/draft.js';
import type { ScannedItem } from '../scan/scan.js';
import type { ScannedText } from './fieldsLeftOut.js';
import { textToCommit } from '../text/parseFile.js';
import type { RenderedDocument } from '../text/renderFields.js';
import { fileHash } from '../text/renderFile.js';

export function withQuotedNames(
  draft: OpSink,
  opened: RenderedDocument,
  item: ScannedItem,
  saved: ScannedText,
): readonly [ScannedItem, ScannedText] {
  const text = textToCommit(item.path, opened, saved.text);
  if (text === saved.text) return [item, saved];
  // `acceptedStrongText` recognises a strong commit's text by its hash, which the quotes change.
  const hash = draft.whole ? fileHash(encodeText(text, saved.form)) : item.hash;
  return [
    { ...item, hash },
    { ...saved, text },
  ];
}
