/** Arranges the cards in columns: applies edits that aren't saved yet, and sorts the cards. */
import type { Board, CardSummary, Column, FieldInfo, Json } from '../../api.js';
import { isEqualJson, type PendingEdit, cardWithPendingEdits } from '../data/edits.js';
import { showValue } from '../data/format.js';

export function boardWithPendingEdits(board: Board, edits: readonly PendingEdit[]): Board {
  const { by } = board;
  const moved = new Map<string, Json>();
  for (const { card, edit } of edits) {
    if ('set' in edit && by in edit.set) moved.set(card, edit.set[by] ?? null);
  }
  if (edits.length === 0) return board;

  const arrivals = new Map<Column, CardSummary[]>();
  const stay = board.columns.map((column) => {
    const cards = column.cards.filter((card) => {
      const value = moved.get(card.id);
      const target = value === undefined ? column : columnWithValue(board, value);
      if (target === undefined || target === column) return true;
      arrivals.set(target, [...(arrivals.get(target) ?? []), card]);
      return false;
    });
    return { column, cards };
  });
  const columns = stay.map(({ column, cards }) => ({
    value: column.value,
    cards: insert(arrivals.get(column), cards).map((card) => cardWithPendingEdits(card, edits)),
  }));
  return { ...board, columns };
}

/** Inserts moved cards into a column in the order of their paths, as the server would. */
function insert(
  arrivals: readonly CardSummary[] = [],
  cards: readonly CardSummary[],
): CardSummary[] {
  const all = [...cards];
  for (const card of arrivals) {
    const next = all.findIndex(({ path }) => path > card.path);
    all.splice(next < 0 ? all.length : next, 0, card);
  }
  return all;
}

/** Fields whose values have an order. */
export function sortableFields(fields: readonly FieldInfo[]): readonly FieldInfo[] {
  return fields.filter(
    ({ kind, values }) => kind !== 'set' && (values !== null || NUMBERS.includes(kind)),
  );
}

const NUMBERS: readonly FieldInfo['kind'][] = ['date', 'number', 'counter'];

/**
 * Sorts each column's cards by a field: in the declared order of its values, else ascending.
 * Counters sort descending.
 */
export function sortCardsByField(board: Board, field: FieldInfo): Board {
  const columns = board.columns.map(({ value, cards }) => {
    const ranked = cards.map((card) => ({ card, rank: rankOf(card.fields[field.name], field) }));
    ranked.sort((one, other) => (one.rank === other.rank ? 0 : one.rank - other.rank));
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

export function columnWithValue(board: Board, value: Json): Column | undefined {
  return board.columns.find((column) => isEqualJson(column.value, value));
}

/** A column's place from 0 (first) to 1 (last). Null if the order of the values means nothing. */
export function columnPositionFraction({ by, columns }: Board, column: Column): number | null {
  if (!['status', 'state', 'stage'].includes(by) || column.value === null) return null;
  const steps = columns.filter(({ value }) => value !== null);
  return steps.length < 2 ? 0 : steps.indexOf(column) / (steps.length - 1);
}
