/** The board's columns, in which cards are dragged or moved by a menu. */
import { useEffect, useRef, useState } from 'preact/hooks';

import type { Board } from '../../api.js';
import { showMenu } from '../parts/menu.js';
import { Column } from './column.js';
import { ColumnTabs } from './columnTabs.js';
import { preventScrollWhileDragging, startDrag, type DropTarget } from './drag.js';
import { cardMenuItems, moveCard, type CardInColumn } from './moveCard.js';
import { focusOpenForm, hasNewCardDraft } from './newCard.js';
import { CardTile } from './tile.js';

interface ColumnsProps {
  readonly board: Board;
  readonly open: string;
  readonly mayWrite: boolean;
  /** False while a field orders the cards. */
  readonly isByHand: boolean;
}

export function Columns({ board, open, mayWrite, isByHand }: ColumnsProps) {
  const element = useRef<HTMLDivElement>(null);
  const [dragged, setDragged] = useState<string | null>(null);
  const [over, setOver] = useState<DropTarget | null>(null);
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

  // The board may change during a drag.
  const newest = useRef(board);
  newest.current = board;
  const drag = (event: PointerEvent, moved: CardInColumn): void => {
    if ((event.target as Element).closest('button') !== null) return;
    startDrag(event, event.currentTarget as HTMLElement, {
      onStart: () => setDragged(moved.card.id),
      onOver: setOver,
      onEnd: (target) => {
        setDragged(null);
        setOver(null);
        const to = newest.current.columns[target?.column ?? -1];
        if (to !== undefined) moveCard(board, moved, to, isByHand ? target!.place : null);
      },
    });
  };
  const openMenu = (opener: HTMLElement, moved: CardInColumn): void => {
    const follow = (): void => void (followed.current = moved.card.id);
    showMenu(opener, 'Move to', cardMenuItems(board, moved, isByHand, follow));
  };
  const dropMarkOf = (index: number, { card, column: { cards } }: CardInColumn) => {
    if (!isByHand || over?.column !== index || over.place === null) return null;
    if (cards[over.place] === card) return 'above';
    return over.place >= cards.length && cards.at(-1) === card ? 'below' : null;
  };
  const openForm = (index: number): void => {
    setAdding(index);
    focusOpenForm(element.current!.children[index]);
  };
  return (
    <>
      <ColumnTabs
        board={board}
        inView={inView}
        target={over?.column ?? null}
        show={(index) => element.current!.children[index]!.scrollIntoView({ inline: 'start' })}
        add={mayWrite ? () => openForm(inView) : undefined}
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
            isTarget={over?.column === index}
            pinned={dragged}
            isAdding={adding === index}
            setAdding={mayWrite ? (isAdding) => openForm(isAdding ? index : -1) : undefined}
          >
            {(card) => (
              <CardTile
                card={card}
                by={board.by}
                isOpen={card.id === open}
                isLifted={card.id === dragged}
                dropMark={dropMarkOf(index, { card, column })}
                onDrag={mayWrite ? (event) => drag(event, { card, column }) : undefined}
                onMenu={mayWrite ? (opener) => openMenu(opener, { card, column }) : undefined}
              />
            )}
          </Column>
        ))}
      </div>
    </>
  );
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
