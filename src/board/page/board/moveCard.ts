/** Moves a card to another column, or to another place in its column. */
import type { Board, CardSummary, Column, Json } from '../../api.js';
import { deleteFile } from '../data/actions.js';
import { queueCardEdit } from '../data/edits.js';
import { LABEL_FIELDS, ORDER_FIELD, valuesOf } from '../../common/fields.js';
import { isEqualJson } from '../data/pending.js';
import type { MenuItem } from '../parts/menu.js';
import { orderBetween } from './cardOrder.js';
import { columnLabel } from './column.js';

export interface CardInColumn {
  readonly card: CardSummary;
  readonly column: Column;
}

/** `place` is the index of the card above which it goes. Null keeps the card's own order. */
export function moveCard(
  board: Board,
  { card, column: from }: CardInColumn,
  to: Column,
  place: number | null,
): void {
  const isOther = ({ id }: CardSummary): boolean => id !== card.id;
  const above = to.cards.slice(0, place ?? 0).findLast(isOther)?.order;
  const below = to.cards.slice(place ?? 0).find(isOther)?.order;
  const fits =
    place === null || ((above ?? '') < card.order && (below === undefined || card.order < below));
  const isSameColumn = isEqualJson(from.value, to.value);
  if (fits && isSameColumn) return;
  const seen = isSameColumn ? {} : { [board.by]: card.fields[board.by] ?? null };
  const set = isSameColumn ? {} : { [board.by]: movedValue(board.by, card, from.value, to.value) };
  queueCardEdit({
    card: card.id,
    title: card.title,
    edit: {
      seen: { ...seen, [ORDER_FIELD]: card.order },
      set: { ...set, ...(!fits && { [ORDER_FIELD]: orderBetween(above, below) }) },
    },
    result: `“${card.title}” moved${isSameColumn ? '' : ` to ${columnLabel(board, to)}`}.`,
    reverse: { seen: set, set: seen },
  });
}

/** In a list, such as labels, only the item of the card's column is replaced. */
function movedValue(by: string, card: CardSummary, from: Json, to: Json): Json {
  if (!Array.isArray(card.fields[by]) && !LABEL_FIELDS.includes(by)) return to;
  const kept = valuesOf(card, by).filter(
    (item) => !isEqualJson(item, from) && !isEqualJson(item, to),
  );
  return to === null ? kept : [...kept, to];
}

/** What dragging does, for the keyboard and for a thumb. `onMove` runs before each move. */
export function cardMenuItems(
  board: Board,
  moved: CardInColumn,
  isByHand: boolean,
  onMove: () => void,
): readonly MenuItem[] {
  const { card, column } = moved;
  const at = column.cards.indexOf(card);
  const move = (to: Column, place: number | null) => (): void => {
    onMove();
    moveCard(board, moved, to, place);
  };
  const places = [
    ['Top of the column', 0, at > 1],
    ['Up', at - 1, at > 0],
    ['Down', at + 2, at < column.cards.length - 1],
  ] as const;
  return [
    ...board.columns.map((to) => ({
      label: columnLabel(board, to),
      isChosen: to === column,
      choose: move(to, null),
    })),
    ...places
      .filter(([, , isPossible]) => isByHand && isPossible)
      .map(([label, place]) => ({ label, choose: move(column, place) })),
    { label: 'Delete', choose: () => void deleteFile(card) },
  ];
}
