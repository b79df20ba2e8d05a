/** Claims a task, and renews or releases the claim. */
import type { Card } from '../../api.js';
import { postAndReport, refuseOffline } from '../data/actions.js';
import { showAuthor } from '../data/format.js';
import { showTimeLeft } from '../parts/time.js';
import { useNow } from '../parts/useNow.js';

function askGroup({ id }: Card, action: 'claim' | 'release', result: string): void {
  if (!refuseOffline('A claim needs the group'))
    void postAndReport(`cards/${id}/${action}`, {}, result);
}

export function ClaimButton({ card, mayClaim }: { card: Card; mayClaim: boolean }) {
  const nowMs = useNow();
  const { claim } = card;
  if (claim !== null && !claim.yours) {
    return (
      <span class="soft cut">
        {showAuthor(claim.by)} has it, {showTimeLeft(claim.until, nowMs)}
      </span>
    );
  }
  if (!mayClaim) return null;
  return claim === null ? (
    <button
      type="button"
      title="Nobody else can claim it until you release it"
      onClick={() => askGroup(card, 'claim', 'Claimed for an hour.')}
    >
      Claim
    </button>
  ) : (
    <button type="button" onClick={() => askGroup(card, 'release', 'Claim released.')}>
      Release
    </button>
  );
}

/** A page that is offline doesn't hear of the claim's end, so this goes by the clock. */
export function OwnClaim({ card }: { card: Card }) {
  const nowMs = Math.max(useNow(), Date.now());
  if (card.claim?.yours !== true) return null;
  const { until } = card.claim;
  return (
    <p class="soft">
      {Date.parse(until) > nowMs
        ? `You have it, ${showTimeLeft(until, nowMs)}.`
        : 'Your claim has run out.'}{' '}
      <button
        type="button"
        class="link"
        onClick={() => askGroup(card, 'claim', 'Claimed for an hour from now.')}
      >
        Renew
      </button>
    </p>
  );
}
