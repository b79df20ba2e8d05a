/** An open card, beside the board. On a phone it fills the screen. */
import { useEffect, useRef } from 'preact/hooks';

import type { Card, WorkspaceInfo } from '../../api.js';
import { postAndRefresh } from '../data/actions.js';
import { navigateTo } from '../data/address.js';
import { pendingEdits, cardWithPendingEdits } from '../data/edits.js';
import { useQuery } from '../data/query.js';
import { useStore } from '../data/store.js';
import { IconButton } from '../parts/icons.js';
import { showTimeLeft, useNow } from '../parts/time.js';
import { showAuthor } from '../data/format.js';
import { Conflicts } from './conflicts.js';
import { Fields } from './fields.js';
import { History } from './history.js';
import { CardText } from './text.js';
import { Title } from './title.js';

export function CardPanel({ id, info }: { id: string; info: WorkspaceInfo | undefined }) {
  const { data, refusal } = useQuery<Card>(
    `cards/${encodeURIComponent(id)}`,
    (event) => 'work' in event || ('cards' in event && event.cards.includes(id)),
  );
  const edits = useStore(pendingEdits);
  const card = data && cardWithPendingEdits(data, edits);
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    panel.current!.focus();
    return () => opener?.focus();
  }, []);
  return (
    <aside
      ref={panel}
      class="panel"
      tabIndex={-1}
      aria-label={card?.title ?? 'Card'}
      onKeyDown={({ key }) => key === 'Escape' && navigateTo({ card: '' })}
    >
      <header>
        <span class="path cut" dir="auto">
          {card?.path}
        </span>
        {card && <ClaimButton card={card} mayClaim={info?.rights.strong ?? false} />}
        <IconButton icon="close" label="Close the card" onClick={() => navigateTo({ card: '' })} />
      </header>
      {refusal && <p class="empty">{refusal.message}</p>}
      {card && <Content card={card} isLocked={!(info?.rights.write ?? false)} />}
    </aside>
  );
}

function Content({ card, isLocked }: { card: Card; isLocked: boolean }) {
  return (
    <div class="panel-content">
      <Title card={card} isLocked={isLocked} />
      <Conflicts card={card} isLocked={isLocked} />
      <Fields card={card} isLocked={isLocked} />
      <CardText card={card} isLocked={isLocked} />
      <History card={card} isLocked={isLocked} />
    </div>
  );
}

function ClaimButton({ card, mayClaim }: { card: Card; mayClaim: boolean }) {
  const nowMs = useNow();
  const { claim } = card;
  if (claim !== null && !claim.yours) {
    return (
      <span class="soft">
        {showAuthor(claim.by)} has it, {showTimeLeft(claim.until, nowMs)}
      </span>
    );
  }
  if (!mayClaim) return null;
  const action = claim === null ? 'claim' : 'release';
  return (
    <button
      type="button"
      title={claim === null ? 'Nobody else can claim it until you release it' : undefined}
      onClick={() => void postAndRefresh(`cards/${card.id}/${action}`, {}, { work: true })}
    >
      {claim === null ? 'Claim' : `Release (${showTimeLeft(claim.until, nowMs)})`}
    </button>
  );
}
