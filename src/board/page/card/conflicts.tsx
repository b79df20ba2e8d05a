/** Shows a card's conflicts, each with a button for either side to keep. */
import type { Card, CardConflict, Json, CardConflictSide } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { showTimeAgo, useNow } from '../parts/time.js';
import { showAuthor, fieldLabel, showValue } from '../data/format.js';

export function Conflicts({ card, isLocked }: { card: Card; isLocked: boolean }) {
  if (card.conflicts.length === 0) return null;
  return (
    <section class="conflicts" aria-label="Conflicts">
      {card.conflicts.map((conflict) => (
        <Choice key={conflict.key} card={card} conflict={conflict} isLocked={isLocked} />
      ))}
    </section>
  );
}

interface ChoiceProps {
  readonly card: Card;
  readonly conflict: CardConflict;
  readonly isLocked: boolean;
}

function Choice({ card, conflict, isLocked }: ChoiceProps) {
  const nowMs = useNow();
  const choose = (keep: CardConflictSide['keep']): void => {
    const resolution = { key: conflict.key, keep };
    void postAndRefresh(`cards/${card.id}/conflicts`, resolution, { cards: [card.id] });
  };
  return (
    <div class="conflict">
      <h3>{fieldLabel(conflict.about)}: two changes at the same time. Which one stays?</h3>
      <div class="sides">
        {conflict.sides.map(({ keep, value, by, time }, index) => (
          <div class="side">
            <p class="side-value" dir="auto">
              {sideText(conflict, value)}
            </p>
            <p class="soft">
              {by === null ? 'Somebody' : showAuthor(by)}
              {time !== null && `, ${showTimeAgo(time, nowMs)}`}
              {index === 0 && ' · shows now'}
            </p>
            <button type="button" disabled={isLocked} onClick={() => choose(keep)}>
              Keep{' '}
              {buttonLabel(sideText(conflict, value)) ?? (index === 0 ? 'this' : 'this instead')}
            </button>
          </div>
        ))}
      </div>
    </div>
  );
}

/** The quoted value for the label of its Keep button. Null if the value is too long for that. */
function buttonLabel(value: string): string | null {
  return value.length < 24 && !value.includes('\n') ? `“${value}”` : null;
}

function sideText({ kind }: CardConflict, value: Json): string {
  if (kind === 'delete' && value === 'deleted') return 'Delete the file';
  return showValue(value) || 'no text';
}
