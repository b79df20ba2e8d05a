/** Arranges the cards in columns: applies edits that aren't saved yet, and sorts the cards. */
import type { Board, CardSummary, Column, FieldInfo, Json } from '../../api.js';
import { compareOrder, DUE_FIELDS, valuesOf } from '../../common/fields.js';
import { showValue } from '../data/format.js';
import {
  cardWithPendingEdits,
  isEqualJson,
  pendingCards,
  type PendingEdit,
} from '../data/pending.js';

export function boardWithPendingEdits(board: Board, edits: readonly PendingEdit[]): Board {
  if (edits.length === 0) return board;
  const ids = new Set(edits.map(({ card }) => card));
  const created = pendingCards(edits).filter(({ isTask }) => isTask);
  const edited = new Map(
    [...created, ...board.columns.flatMap(({ cards }) => cards)]
      .filter(({ id }) => ids.has(id))
      .map((card) => [card.id, cardWithPendingEdits(card, edits)] as const),
  );
  const belongsIn = (card: CardSummary, { value }: Column): boolean => {
    const values = valuesOf(card, board.by);
    return value === null ? values.length === 0 : values.some((one) => isEqualJson(one, value));
  };
  const columns = board.columns.map((column) => {
    const others = column.cards.filter(({ id }) => !ids.has(id));
    const cards = [...others, ...[...edited.values()].filter((card) => belongsIn(card, column))];
    return { ...column, cards: cards.sort(compareOrder) };
  });
  return { ...board, columns };
}

/** Adds the cards with these ids from `whole`, which is the same board without a filter. */
export function boardWithCards(filtered: Board, whole: Board, ids: ReadonlySet<string>): Board {
  const columns = filtered.columns.map(({ value, cards }) => {
    const all = whole.columns.find((column) => isEqualJson(column.value, value))?.cards ?? [];
    const added = all.filter(({ id }) => ids.has(id));
    return {
      value,
      cards: [...cards.filter(({ id }) => !ids.has(id)), ...added].sort(compareOrder),
    };
  });
  return { ...filtered, columns };
}

/** Fields whose values have an order. A priority and a due date need no declaration. */
export function sortableFields(
  declared: readonly FieldInfo[],
  board: Board | undefined,
): readonly FieldInfo[] {
  const fields = declared.filter(
    ({ name, kind, values }) =>
      name !== board?.by && kind !== 'set' && (values !== null || NUMBERS.includes(kind)),
  );
  const isMissing = ({ name }: FieldInfo): boolean =>
    !fields.some((field) => field.name === name) &&
    board?.columns.some(({ cards }) => cards.some((card) => name in card.fields)) === true;
  return [...fields, ...UNDECLARED_SORTABLE.filter(isMissing)];
}

const UNDECLARED_SORTABLE: readonly FieldInfo[] = [
  { name: 'priority', kind: 'number', values: null },
  ...DUE_FIELDS.map((name): FieldInfo => ({ name, kind: 'date', values: null })),
];
const URGENCIES = ['urgent', 'high', 'medium', 'low', undefined];
const NUMBERS: readonly FieldInfo['kind'][] = ['date', 'number', 'counter'];

/**
 * Sorts each column's cards by a field: in the declared order of its values, else ascending.
 * Counters sort descending.
 */
export function sortCardsByField(board: Board, field: FieldInfo): Board {
  const columns = board.columns.map(({ value, cards }) => {
    const ranked = cards.map((card) => ({ card, rank: rankOf(card.fields[field.name], field) }));
    const urgency = ({ card }: { card: CardSummary }): number =>
      field.name === 'priority' ? URGENCIES.indexOf(card.urgency) : 0;
    ranked.sort((one, other) => urgency(one) - urgency(other) || one.rank - other.rank || 0);
    return { value, cards: ranked.map(({ card }) => card) };
  });
  return { ...board, columns };
}

/** Cards without a usable value come last. */
function rankOf(value: Json | undefined, { kind, values }: FieldInfo): number {
  if (value == null) return Infinity;
  if (values !== null) return values.indexOf(value) >>> 0;
  const rank = kind === 'date' ? Date.parse(showValue(value)) : Number(value);
  if (Number.isNaN(rank)) return Infinity;
  return kind === 'counter' ? -rank : rank;
}

/** A column's place from 0 (first) to 1 (last). Null if the order of the values means nothing. */
export function columnPositionFraction({ by, columns }: Board, column: Column): number | null {
  if (!['status', 'state', 'stage'].includes(by) || column.value === null) return null;
  const steps = columns.filter(({ value }) => value !== null);
  return steps.length < 2 ? 0 : steps.indexOf(column) / (steps.length - 1);
}
