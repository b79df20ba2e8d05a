/** A column of the board, with a form at its top to add a card. */
import type { ComponentChildren } from 'preact';

import type { Board, CardSummary, Column as Cards } from '../../api.js';
import { IconButton, ProgressRing } from '../parts/icons.js';
import { fieldLabel, showNumber, showValue } from '../data/format.js';
import { columnPositionFraction } from './arrange.js';
import { NewCardForm } from './newCard.js';
import { VirtualList } from './virtualList.js';

interface Props {
  readonly board: Board;
  readonly column: Cards;
  readonly index: number;
  readonly isTarget: boolean;
  readonly pinned: string | null;
  /** Whether the form for a new card is open. */
  readonly isAdding: boolean;
  /** Undefined if this device may not add cards. */
  readonly setAdding: ((isAdding: boolean) => void) | undefined;
  readonly children: (card: CardSummary) => ComponentChildren;
}

export function Column(props: Props) {
  const { board, column, index, isTarget, isAdding, setAdding } = props;
  const name = columnLabel(board, column);
  return (
    <section class={isTarget ? 'column is-target' : 'column'} data-column={index} aria-label={name}>
      <header class="row">
        <ColumnName board={board} column={column} />
        {setAdding && (
          <IconButton
            icon="add"
            label={`New card in ${name}`}
            title="New card"
            onClick={() => setAdding(true)}
          />
        )}
      </header>
      {isAdding && setAdding && (
        <NewCardForm board={board} column={column} onClose={() => setAdding(false)} />
      )}
      {column.cards.length === 0 && !isAdding && <p class="empty">No cards</p>}
      <VirtualList label={name} items={column.cards} pinned={props.pinned}>
        {props.children}
      </VirtualList>
    </section>
  );
}

export function columnLabel({ by }: Board, { value }: Cards): string {
  return value === null || value === '' ? `No ${fieldLabel(by).toLowerCase()}` : showValue(value);
}

export function ColumnName({ board, column }: { board: Board; column: Cards }) {
  const part = columnPositionFraction(board, column);
  return (
    <h2 class="row">
      {part !== null && <ProgressRing part={part} />}
      <span class="cut" dir="auto">
        {columnLabel(board, column)}
      </span>{' '}
      <span class="count">{showNumber(column.cards.length)}</span>
    </h2>
  );
}
