/** The cards that the board showed last, by path: for the titles of files that a card refers to. */
import type { Board, CardSummary, Json } from '../../api.js';
import { Store } from './store.js';
import { fileNameWithoutMd, showValue } from './format.js';

export const knownCards = new Store<ReadonlyMap<string, CardSummary>>(new Map());

export function updateKnownCards({ columns }: Board): void {
  const all = columns.flatMap(({ cards }) => cards.map((card) => [card.path, card] as const));
  knownCards.set(new Map(all));
}

/** The present path of the file that an item of a card's field means. */
export function pathOfLink({ links }: CardSummary, field: string, item: Json): string {
  return links?.find((link) => link.field === field && link.item === item)?.path ?? showValue(item);
}

export function cardTitleByPath(path: string): string {
  return knownCards.get().get(path)?.title ?? fileNameWithoutMd(path);
}

/** Cards whose title or path contains `text`. */
export function suggestCards(text: string, countMax: number): CardSummary[] {
  const sought = text.toLowerCase();
  const found: CardSummary[] = [];
  for (const card of knownCards.get().values()) {
    if (found.length === countMax) break;
    if (`${card.title} ${card.path}`.toLowerCase().includes(sought)) found.push(card);
  }
  return found;
}
