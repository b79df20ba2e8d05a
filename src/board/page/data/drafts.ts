/** Text that somebody is typing: kept from the first letter on until it is saved or dropped. */
import { writeStored, readStored } from './storage.js';
import { Store, useStore } from './store.js';

export interface TextDraft {
  readonly text: string;
  /** The version of the card that was shown when the typing began. */
  readonly version: string;
  /** The text that it showed. */
  readonly from: string;
}

/** By name, as in the browser's storage. */
const drafts = new Map<string, TextDraft | null>();
const changes = new Store(0);

function storageKey(card: string, part: string): string {
  return `draft ${card} ${part}`;
}

/** Null deletes it. */
export function storeDraft(card: string, part: string, draft: TextDraft | null): void {
  drafts.set(storageKey(card, part), draft);
  writeStored(storageKey(card, part), draft);
  changes.set(changes.get() + 1);
}

export function useDraft(card: string, part: string): TextDraft | null {
  useStore(changes);
  const name = storageKey(card, part);
  const known = drafts.get(name);
  if (known !== undefined) return known;
  const stored = readStored<TextDraft>(name);
  drafts.set(name, stored);
  return stored;
}
