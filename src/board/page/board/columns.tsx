/** The board's columns, in which cards are dragged or moved by a menu. */
import { useEffect, useRef, useState } from 'preact/hooks';

import type { Board, CardSummary, Column as Cards } from '../../api.js';
import { queueCardEdit, type PendingEdit } from '../data/edits.js';
import { notify } from '../data/notices.js';
import { showMenu } from '../parts/menu.js';
import { Column, columnLabel } from './column.js';
import { ColumnTabs } from './columnTabs.js';
import { preventScrollWhileDragging, startDrag } from './drag.js';
import { hasNewCardDraft } from './newCard.js';
import { CardTile } from './tile.js';

interface ColumnsProps {
  readonly board: Board;
  readonly open: string;
  readonly mayWrite: boolean;
}

export function Columns({ board, open, mayWrite }: ColumnsProps) {
  const element = useRef<HTMLDivElement>(null);
  const [dragged, setDragged] = useState<string | null>(null);
  const [over, setOver] = useState<number | null>(null);
  const [inView, setInView] = useState(0);
  const [adding, setAdding] = useState(() =>
    board.columns.findIndex((column) => hasNewCardDraft(board, column)),
  );
  const followed = useRef<string | null>(null);
  useEffect(() => preventScrollWhileDragging(element.current!), []);
  useEffect(() => {
    // A card that was moved by its menu keeps the focus in its new column.
    const link = element.current!.querySelector<HTMLElement>(`[data-id="${followed.current}"] a`);
    followed.current = null;
    link?.focus();
  }, [board]);

  const drag = (event: PointerEvent, card: CardSummary): void => {
    if ((event.target as Element).closest('button') !== null) return;
    startDrag(event, event.currentTarget as HTMLElement, {
      onStart: () => setDragged(card.id),
      onOver: setOver,
      onEnd: (index) => {
        setDragged(null);
        setOver(null);
        if (index !== null) move(board, card, board.columns[index]!);
      },
    });
  };
  const openMenu = (opener: HTMLElement, card: CardSummary): void => {
    const items = board.columns.map((column) => ({
      label: columnLabel(board, column),
      isChosen: column.cards.includes(card),
      choose: () => {
        followed.current = card.id;
        move(board, card, column);
      },
    }));
    showMenu(opener, 'Move to', items);
  };
  return (
    <>
      <ColumnTabs
        board={board}
        inView={inView}
        target={over}
        show={(index) => element.current!.children[index]!.scrollIntoView({ inline: 'start' })}
        add={mayWrite ? () => setAdding(inView) : undefined}
      />
      <div
        ref={element}
        class={dragged === null ? 'columns' : 'columns is-dragging'}
        onKeyDown={moveFocus}
        onScroll={({ currentTarget: { scrollLeft, clientWidth } }) =>
          setInView(Math.round(scrollLeft / clientWidth))
        }
      >
        {board.columns.map((column, index) => (
          <Column
            key={`${board.by} ${JSON.stringify(column.value)}`}
            board={board}
            column={column}
            index={index}
            isTarget={over === index}
            pinned={dragged}
            isAdding={adding === index}
            setAdding={mayWrite ? (isAdding) => setAdding(isAdding ? index : -1) : undefined}
          >
            {(card) => (
              <CardTile
                card={card}
                by={board.by}
                isOpen={card.id === open}
                isLifted={card.id === dragged}
                onDrag={mayWrite ? (event) => drag(event, card) : undefined}
                onMenu={mayWrite ? (opener) => openMenu(opener, card) : undefined}
              />
            )}
          </Column>
        ))}
      </div>
    </>
  );
}

function move(board: Board, card: CardSummary, column: Cards): void {
  const from = board.columns.find(({ cards }) => cards.includes(card));
  if (from === undefined || from === column) return;
  const { id, title } = card;
  const edit = (source: Cards, target: Cards): PendingEdit['edit'] => ({
    set: { [board.by]: target.value },
    seen: { [board.by]: source.value },
  });
  // Undo makes the reverse move, because the card's newest commit may be another change by then.
  const run = (): void => queueCardEdit({ card: id, title, edit: edit(column, from) });
  const text = `“${title}” moved to ${columnLabel(board, column)}.`;
  const onSaved = (): void => notify({ text, action: { label: 'Undo', run } });
  queueCardEdit({ card: id, title, edit: edit(from, column), onSaved });
}

/** Moves the keyboard focus to a neighbouring card when the user presses an arrow key. */
function moveFocus(event: KeyboardEvent): void {
  const item = (event.target as Element).closest('li');
  if (item === null) return;
  const column = item.closest('.column')!;
  const next = {
    ArrowDown: item.nextElementSibling,
    ArrowUp: item.previousElementSibling,
    ArrowRight: column.nextElementSibling?.querySelector('li'),
    ArrowLeft: column.previousElementSibling?.querySelector('li'),
  }[event.key];
  if (next == null) return;
  event.preventDefault();
  next.querySelector('a')!.focus();
}
