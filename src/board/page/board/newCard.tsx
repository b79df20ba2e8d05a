/** The line at the top of a column in which the title of a new card is typed. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';

import type { Board, Column as Cards } from '../../api.js';
import { request } from '../data/connection.js';
import { writeStored, readStored } from '../data/storage.js';
import { notify } from '../data/notices.js';
import { refresh } from '../data/query.js';

interface Draft {
  readonly title: string;
  /** Lets the server see that it has the card, if its answer was lost. */
  readonly once: string;
}

/** The name under which the title of a new card is kept while it is typed. */
function draftKey({ by }: Board, { value }: Cards): string {
  return `new card ${by} ${JSON.stringify(value)}`;
}

interface NewCardProps {
  readonly board: Board;
  readonly column: Cards;
  readonly onClose: () => void;
}

/** A title was typed here, but its card wasn't added yet. */
export function hasDraft(board: Board, column: Cards): boolean {
  return readStored(draftKey(board, column)) !== null;
}

/** Stays open after a card, for the next one. */
export function NewCard({ board, column, onClose }: NewCardProps) {
  const draft = draftKey(board, column);
  const [{ title, once }, setDraft] = useState(() => readStored<Draft>(draft) ?? newDraft());
  const input = useRef<HTMLInputElement>(null);

  useLayoutEffect(() => input.current!.focus(), []);

  const change = (text: string): void => {
    const next = text === '' ? newDraft() : { title: text, once };
    setDraft(next);
    writeStored(draft, text === '' ? null : next);
  };
  const post = async (card: Draft): Promise<void> => {
    const name = card.title.trim();
    const set = column.value === null ? {} : { [board.by]: column.value };
    try {
      await request('cards', { title: name, once: card.once, set });
      await refresh({ cards: [] });
    } catch (error) {
      const text = `“${name}” wasn’t added: ${(error as Error).message}`;
      const action = { label: 'Try again', run: (): void => void post(card) };
      notify({ text, isError: true, action });
    }
  };
  const add = (): void => {
    if (title.trim() === '') return onClose();
    void post({ title, once });
    // The next title can be typed at once.
    change('');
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

function newDraft(): Draft {
  return { title: '', once: `${Date.now()} ${Math.random()}` };
}
