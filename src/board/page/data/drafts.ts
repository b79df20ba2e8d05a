/** Keeps unsaved text in the browser's storage until the user saves or discards it. */
import { writeLocalStorage, readLocalStorage } from './storage.js';
import { Store, useStore } from './store.js';

export interface TextDraft {
  readonly text: string;
  /** The version of the card that was shown when the typing began. */
  readonly version: string;
  /** The original text, before the user began to type. */
  readonly from: string;
}

/** An in-memory copy of the drafts, by their keys in the browser's storage. */
const drafts = new Map<string, TextDraft | null>();
const changes = new Store(0);

function storageKey(card: string, part: string): string {
  return `draft ${card} ${part}`;
}

/** Stores the draft for one part of a card, such as its body. Null deletes the draft. */
export function storeDraft(card: string, part: string, draft: TextDraft | null): void {
  drafts.set(storageKey(card, part), draft);
  writeLocalStorage(storageKey(card, part), draft);
  changes.set(changes.get() + 1);
}

export function useStoredDraft(card: string, part: string): TextDraft | null {
  useStore(changes);
  const name = storageKey(card, part);
  const known = drafts.get(name);
  if (known !== undefined) return known;
  const stored = readLocalStorage<TextDraft>(name);
  drafts.set(name, stored);
  return stored;
}
