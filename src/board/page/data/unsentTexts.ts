/** Lists what the user has typed or added, and the server doesn't have, so that it can be copied. */
import type { TextDraft } from './drafts.js';
import { fieldLabel, showValue } from './format.js';
import { ORDER_FIELD } from '../../common/fields.js';
import type { PendingEdit, PendingFile } from './pending.js';
import { storedEdits } from './queue.js';
import { DRAFT_PREFIX, NEW_CARD_DRAFT_PREFIX, typedValues } from './typedStorage.js';

export interface UnsentText {
  /** Its name in the browser's storage. */
  readonly key: string;
  readonly title: string;
  readonly text: string;
  readonly file?: PendingFile;
  /** Absent for a draft. */
  readonly edit?: PendingEdit;
}

/** Of several waiting edits of one text it lists the last, which contains the others. */
export function unsentTexts(): readonly UnsentText[] {
  const edits = storedEdits();
  const isWaitingText = ({ edit, refusal }: PendingEdit): boolean =>
    'body' in edit && refusal === undefined;
  const lastTexts = new Map(edits.filter(isWaitingText).map((edit) => [edit.card, edit]));
  const changes = edits
    .filter((edit) => !isWaitingText(edit) || lastTexts.get(edit.card) === edit)
    .map((edit) => ({
      key: edit.key,
      title: edit.title,
      text: textOf(edit),
      edit,
      ...('blob' in edit.edit && { file: edit.edit }),
    }));
  const drafts = [...typedValues.get()].flatMap(([key, value]) => {
    if (key.startsWith(NEW_CARD_DRAFT_PREFIX))
      return { key, title: 'New card', text: (value as { readonly title: string }).title };
    if (!key.startsWith(DRAFT_PREFIX)) return [];
    const { text, from, title = 'A card' } = value as TextDraft;
    return text === from ? [] : { key, title, text };
  });
  return [...changes, ...drafts];
}

function textOf({ edit }: PendingEdit): string {
  if ('body' in edit) return edit.body;
  if ('blob' in edit) return edit.name;
  if ('create' in edit) return edit.create.title;
  const values = Object.entries(edit.set).filter(([name]) => name !== ORDER_FIELD);
  const lines = values.map(([name, value]) => `${fieldLabel(name)}: ${showValue(value)}`);
  return lines.join('\n') || 'Another place in its column';
}

export function asPlainText(texts: readonly UnsentText[]): string {
  return texts.map(({ title, text }) => `--- ${title}\n${text.trimEnd()}\n`).join('\n');
}
