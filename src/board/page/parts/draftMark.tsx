/** Marks a closed card or note that has text which isn't saved. */
import { Store, useStore } from '../data/store.js';
import { typedValues } from '../data/typedStorage.js';
import { unsentTexts } from '../data/unsentTexts.js';

/** Their drafts' names and their ids in one text, so that each typed key doesn't render all marks. */
const unsaved = new Store('');

function update(): void {
  const texts = unsentTexts().filter(({ edit }) => !edit || edit.refusal !== undefined);
  unsaved.set(texts.map(({ key, edit }) => edit?.card ?? key).join());
}

typedValues.subscribe(update);
update();

export function DraftMark({ card }: { card: string }) {
  return useStore(unsaved).includes(card) ? <span class="label">Not saved</span> : null;
}
