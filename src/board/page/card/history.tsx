/** Who changed a card, when, and what. A change of this card alone can be undone. */
import { useState } from 'preact/hooks';

import type { Card, HistoryEntry } from '../../api.js';
import { requestUndo } from '../data/actions.js';
import { Avatar } from '../parts/person.js';
import { showTimeAgo, showDateAndTime, useNow } from '../parts/time.js';
import { showAuthor } from '../data/format.js';

const SHOWN_FIRST = 8;

export function History({ card, isLocked }: { card: Card; isLocked: boolean }) {
  const nowMs = useNow();
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? card.history : card.history.slice(0, SHOWN_FIRST);
  return (
    <section class="history" aria-labelledby="history">
      <h3 id="history">History</h3>
      <ol>
        {shown.map((change) => (
          <li key={change.commit}>
            <Avatar name={showAuthor(change.by)} isNamed />
            <div>
              <p>
                <strong dir="auto">{showAuthor(change.by)}</strong>{' '}
                <time dateTime={change.time} title={showDateAndTime(change.time)}>
                  {showTimeAgo(change.time, nowMs)}
                </time>
              </p>
              {change.message !== null && <p dir="auto">{change.message}</p>}
              <p class="soft" dir="auto">
                {change.what.join(', ')}
                {change.files > 1 && ` (part of a change to ${change.files} files)`}
              </p>
            </div>
            {change.undoable && !isLocked && <UndoButton card={card} change={change} />}
          </li>
        ))}
      </ol>
      {shown.length < card.history.length && (
        <button type="button" class="link" onClick={() => setShowsAll(true)}>
          Show all {card.history.length}
        </button>
      )}
    </section>
  );
}

function UndoButton({ card, change }: { card: Card; change: HistoryEntry }) {
  return (
    <button
      type="button"
      aria-label={`Undo: ${change.what.join(', ')}`}
      onClick={() => void requestUndo(card.id, change.commit)}
    >
      Undo
    </button>
  );
}
