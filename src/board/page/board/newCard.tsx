/** The form at the top of a column in which the user types the title of a new card. */
import { useLayoutEffect, useRef } from 'preact/hooks';

import type { Board, Column as Cards } from '../../api.js';
import { queueNewCard } from '../data/edits.js';
import { LABEL_FIELDS } from '../../common/fields.js';
import { useStore } from '../data/store.js';
import { NEW_CARD_DRAFT_PREFIX, storeTyped, typedValues } from '../data/typedStorage.js';

/** The name in the browser's storage for the unfinished title of a column's new card. */
function draftKey({ by }: Board, { value }: Cards): string {
  return `${NEW_CARD_DRAFT_PREFIX}${by} ${JSON.stringify(value)}`;
}

interface NewCardProps {
  readonly board: Board;
  readonly column: Cards;
  readonly onClose: () => void;
}

/** True if the user has typed a title in this column, but hasn't added the card yet. */
export function hasNewCardDraft(board: Board, column: Cards): boolean {
  return typedValues.get().has(draftKey(board, column));
}

/** A new form takes the focus by itself. */
export function focusOpenForm(column: Element | undefined): void {
  column?.querySelector<HTMLElement>('.new-card input')?.focus();
}

/** The form stays open after adding a card, so that the user can type the next title. */
export function NewCardForm({ board, column, onClose }: NewCardProps) {
  const draft = draftKey(board, column);
  const { title = '' } = (useStore(typedValues).get(draft) ?? {}) as { readonly title?: string };
  const input = useRef<HTMLInputElement>(null);

  useLayoutEffect(() => input.current!.focus(), []);

  const change = (text: string): void =>
    void storeTyped(draft, text === '' ? null : { title: text });
  const add = (): void => {
    if (title.trim() === '') return onClose();
    const value = LABEL_FIELDS.includes(board.by) ? [column.value] : column.value;
    // Without a status, the new file would be a note.
    const set = {
      ...(board.by !== 'status' && { status: board.firstStatus }),
      ...(column.value !== null && { [board.by]: value }),
    };
    queueNewCard({ title: title.trim(), set });
    change('');
    // The new card is the last one of its column.
    const list = input.current?.closest('.column')?.querySelector('.scroller');
    requestAnimationFrame(() => list?.scrollTo({ top: list.scrollHeight }));
  };
  return (
    <form
      class="new-card"
      onSubmit={(event) => {
        event.preventDefault();
        add();
      }}
    >
      <input
        ref={input}
        aria-label="Title of the new card"
        placeholder="Title"
        dir="auto"
        value={title}
        onInput={({ currentTarget }) => change(currentTarget.value)}
        onKeyDown={({ key }) => {
          if (key !== 'Escape') return;
          change('');
          onClose();
        }}
      />
      <button type="submit" class="primary">
        Add
      </button>
    </form>
  );
}
