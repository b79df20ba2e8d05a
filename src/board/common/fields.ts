/** The fields that mean something to the board, and how they sort cards into columns. */

export type Json =
  | null
  | boolean
  | number
  | string
  | readonly Json[]
  | { readonly [name: string]: Json };

interface WithFields {
  readonly fields: Readonly<Record<string, Json>>;
}

/** Holds a card's place in its column, once somebody has arranged the card by hand. */
export const ORDER_FIELD = 'board_order';
export const OWNER_FIELDS = ['assignee', 'owner', 'assigned_to', 'assigned'];
export const PRIORITY_FIELDS = ['priority', 'prio'];
export const DUE_FIELDS = ['due', 'deadline'];
export const LABEL_FIELDS = ['labels', 'tags'];
/** These can make columns without a declaration. Many notes have them, which doesn't make them cards. */
export const SHARED_WITH_NOTES = [...OWNER_FIELDS, ...LABEL_FIELDS];

/** The items of a list, one item for any other value, and none without the field. */
export function valuesOf({ fields }: WithFields, name: string): readonly Json[] {
  const value = Object.hasOwn(fields, name) ? (fields[name] ?? null) : null;
  return (Array.isArray(value) ? (value as Json[]) : [value]).filter((item) => item !== null);
}

/** The words of a value, for a search. */
export function wordsOf(value: Json): string {
  if (value === null) return '';
  return typeof value === 'object' ? Object.values(value).map(wordsOf).join(' ') : String(value);
}

export function compareOrder(a: { readonly order: string }, b: typeof a): number {
  return a.order < b.order ? -1 : Number(a.order > b.order);
}

/** Fills the columns of an empty board. A card with a list is in the column of each item. */
export function fillColumns<Card extends WithFields & { readonly order: string }>(
  { by, columns }: { readonly by: string; readonly columns: readonly { readonly value: Json }[] },
  cards: readonly Card[],
): { readonly value: Json; readonly cards: Card[] }[] {
  const filled = new Map(
    columns.map(({ value }) => [JSON.stringify(value), { value, cards: [] as Card[] }]),
  );
  for (const card of cards.toSorted(compareOrder)) {
    const values = valuesOf(card, by);
    for (const value of new Set(values.length === 0 ? [null] : values)) {
      const key = JSON.stringify(value);
      if (!filled.has(key)) filled.set(key, { value, cards: [] });
      filled.get(key)!.cards.push(card);
    }
  }
  return [...filled.values()];
}
