/** Keeps the changes that the server has refused, so that nothing typed is lost, until a good save replaces them. */
import { decodeEditVersion } from '../../common/editVersion.js';
import { pageState } from './address.js';
import { storedDraft, storeDraft } from './drafts.js';
import { dismissNoticesAbout, notify } from './notices.js';
import type { PendingEdit } from './pending.js';
import { reloadAffectedQueries } from './query.js';
import { storedEdits } from './queue.js';
import { storeTyped, typedValues } from './typedStorage.js';

/** Names the editor or the field from which a change came. */
function sourceOf({ key, card, edit, tick }: PendingEdit): string {
  if ('set' in edit) return [card, 'set', ...Object.keys(edit.set)].join();
  return 'body' in edit && tick === undefined ? card : key;
}

/** The change waits in the list of unsent changes. A text goes back into its editor once the card is open. */
export function setAside(refused: PendingEdit, refusal: string, hasEditor: boolean): null {
  const { key, card, title } = refused;
  // Another tab may have dealt with it.
  if (!typedValues.get().has(key)) return null;
  const text = `Your change to “${title}” wasn’t saved. ${refusal}`;
  notify({ text, isError: true, subject: sourceOf(refused) });
  void storeTyped(key, { ...refused, refusal });
  if (hasEditor && pageState.get().card === card) editRefusedText(card);
  void reloadAffectedQueries({ cards: [card] });
  return null;
}

/** Turns a card's refused text into its draft, unless newer text would hide it there. */
export function editRefusedText(card: string): void {
  const last = storedEdits().findLast((other) => other.card === card && 'body' in other.edit);
  if (last?.refusal === undefined || storedDraft(card, 'body') !== null) return;
  const { key, edit, from, title } = last;
  if (!('body' in edit) || from === undefined) return;
  storeDraft(card, 'body', { text: edit.body, version: edit.version, from, title });
  void storeTyped(key, null);
}

/** A refused text stays unless the saved one was typed on top of it. */
export function endRefusalsBy(saved: PendingEdit): void {
  const { edit } = saved;
  const source = sourceOf(saved);
  const texts = 'body' in edit ? decodeEditVersion(edit.version)?.texts : [];
  for (const other of storedEdits()) {
    const isReplaced = 'set' in edit ? sourceOf(other) === source : texts?.includes(other.key);
    if (isReplaced && other.refusal !== undefined) void storeTyped(other.key, null);
  }
  dismissNoticesAbout(source);
}
