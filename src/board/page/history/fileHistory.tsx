/** Who changed the open file, when, and how. */
import { useState } from 'preact/hooks';

import type { Card } from '../../api.js';
import { useNow } from '../parts/useNow.js';
import { Authors } from './authors.js';
import { HistoryLine } from './historyLine.js';
import { useHistoryPages } from './useHistoryPages.js';

const SHOWN_FIRST = 8;

export function FileHistory({ card }: { card: Card }) {
  const { id, history: entries, historyNext: next = null, mayEdit } = card;
  const [history, loadEarlier] = useHistoryPages(`cards/${id}/changes`, { entries, next });
  const [showsAuthors, setShowsAuthors] = useState(false);
  const nowMs = useNow();
  const [showsAll, setShowsAll] = useState(false);
  // The offline copy has no history.
  if (history.length === 0) return null;
  const shown = showsAll ? history : history.slice(0, SHOWN_FIRST);
  const isCut = shown.length < history.length;
  return (
    <section class="history" aria-labelledby="history">
      <div class="history-title">
        <h3 id="history">History</h3>
        {card.body !== null && (
          <button
            type="button"
            class="quiet"
            aria-expanded={showsAuthors}
            onClick={() => setShowsAuthors(!showsAuthors)}
          >
            {showsAuthors ? 'Hide authors' : 'Show authors'}
          </button>
        )}
      </div>
      {showsAuthors && <Authors file={card.id} nowMs={nowMs} />}
      <ol>
        {shown.map((entry) => (
          <HistoryLine
            key={entry.commit}
            entry={entry}
            card={card}
            mayUndo={mayEdit}
            nowMs={nowMs}
          />
        ))}
      </ol>
      {(isCut || loadEarlier) && (
        <button type="button" class="link" onClick={isCut ? () => setShowsAll(true) : loadEarlier!}>
          Show {loadEarlier ? 'earlier changes' : `${history.length - shown.length} earlier`}
        </button>
      )}
    </section>
  );
}
