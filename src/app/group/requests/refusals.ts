/** Explains rejections by the group to users: who won, and what to do next. */
import { WnError, safeAndNext, type ErrorCode } from '../../../core/errors.js';
import { showWallTime } from '../../../core/model/hlc.js';
import type { SettledEntry } from '../../../consensus/ledger/ledgerIndex.js';
import type { Effect, RejectionReason, Winner } from '../../../consensus/strong/types.js';
import { isPlaceholderWrite } from '../../../core/model/strong.js';
import { say, type UserText, byReader } from '../../../core/phrase.js';
import { asTyped, elsewhere, wn } from '../../../core/hints/commandLine.js';
import { isRunner } from '../../../repo/introduction.js';
import type { Replica } from '../../../repo/replica.js';
import { withMemberHint } from '../../../repo/rights/api.js';
import {
  deviceNameOrShortKey,
  ownerOf,
  authorText,
  deviceAndMember,
} from '../../results/authorship.js';
import { tokenOfEntry } from './claimsHere.js';
import { relativeTimeText } from '../../../core/text/localTime.js';

/**
 * The effects of an accepted request. Throws `conflict`, `fenced` or `denied` for a rejected one.
 */
export function effectsOrThrow(
  replica: Replica,
  { outcome, author }: SettledEntry,
  what: string,
): readonly Effect[] {
  if (outcome.outcome === 'accepted')
    return outcome.effects.filter((one) => !isPlaceholderWrite(one));
  if (outcome.outcome === 'repeat') return [];
  throw withMemberHint(refusal(replica, author, outcome, what), replica);
}

interface Explanation {
  readonly code: ErrorCode;
  readonly text: string;
  readonly hint: UserText;
}

const nothingChanged = (next?: UserText): UserText => safeAndNext('nothing was changed', next);

const AGAIN = nothingChanged(say`look at it (${wn('show', [asTyped('PATH')])}), then try again`);
const MISSING_RIGHT: Explanation = {
  code: 'denied',
  text: 'this device lacks the right for that',
  hint: nothingChanged(
    say`ask for a ticket with it: ${elsewhere(wn('invite', { act: 'write,strong' }))}`,
  ),
};
/**
 * The explanation for a request that was addressed to the group as it was before a recovery. A
 * retry can succeed, because this device fetches the current ledger after a refusal.
 */
export const GROUP_RECOVERED_REFUSAL: Explanation = {
  code: 'conflict',
  text: 'the group was recovered since this device last heard of it',
  hint: nothingChanged('this device is up to date now, so run the same command again'),
};
/**
 * The explanation for a request whose stamp is too far from the group's time. Either clock may be
 * wrong. A retry can succeed, because this device has now fetched the group's time.
 */
export const CLOCK_SKEW_REFUSAL: Explanation = {
  code: 'clock',
  text: 'the clocks of this machine and of the group differ too much',
  hint: nothingChanged('set this clock if it is wrong, else run the same command again'),
};

/**
 * The explanation for a task that this device has already claimed. That is a conflict, because
 * another process of the same device may hold the claim.
 */
const claimedHere = (token: number): Explanation => ({
  code: 'conflict',
  text: 'this device has claimed it already',
  hint: say`go on with --token ${token} if it was you who claimed it; else take another: ${wn('claim', { next: 'ready' })}`,
});

export const CLAIM_AGAIN = nothingChanged(
  say`claim it again if it is free: ${wn('claim', [asTyped('PATH')])}`,
);

const EXPLANATIONS: Partial<Record<RejectionReason, Explanation>> = {
  claimed: {
    code: 'conflict',
    text: 'somebody else has claimed it',
    hint: say`wait for it (${wn('claim', [asTyped('PATH')], { wait: '10m' })}), or take another: ${wn('claim', { next: 'ready' })}`,
  },
  fenced: {
    code: 'fenced',
    text: 'the claim with that token is over',
    hint: CLAIM_AGAIN,
  },
  owner: {
    code: 'conflict',
    text: 'the claim belongs to another device',
    hint: nothingChanged('an administrator of the folder can release it, too'),
  },
  index: { code: 'conflict', text: 'somebody changed it meanwhile', hint: AGAIN },
  value: { code: 'conflict', text: 'it has another value', hint: AGAIN },
  owned: { code: 'conflict', text: 'the group accepted another write first', hint: AGAIN },
  deleted: { code: 'conflict', text: 'it was deleted', hint: AGAIN },
  exists: { code: 'conflict', text: 'it exists already', hint: AGAIN },
  unowned: {
    code: 'conflict',
    text: 'ordinary commits can write that field already',
    hint: nothingChanged(
      say`to see which fields need strong commits: ${wn('show', { strong: true }, ['PATH'])}`,
    ),
  },
  joint: {
    code: 'conflict',
    text: 'another change of the group is under way',
    hint: nothingChanged('try again in a moment'),
  },
  member: {
    code: 'conflict',
    text: 'its members have changed meanwhile, or are too many',
    hint: nothingChanged(say`see who votes: ${wn('anchors status')}`),
  },
  roster: {
    code: 'conflict',
    text: 'the members have changed meanwhile',
    hint: say`look at them (${wn('member list')}), then run the command again`,
  },
  group: GROUP_RECOVERED_REFUSAL,
  right: MISSING_RIGHT,
  capability: MISSING_RIGHT,
  stale: CLOCK_SKEW_REFUSAL,
  ahead: CLOCK_SKEW_REFUSAL,
};

/** The error for a request that is refused before it gets an entry. `here` is its author's copy. */
export function refusalFor(reason: RejectionReason, here?: Replica): WnError {
  const { code, text, hint } = explanationOf(reason);
  const error = new WnError(code, text, { hint, details: { reason } });
  return here === undefined ? error : withMemberHint(error, here);
}

function explanationOf(reason: RejectionReason): Explanation {
  const text = `the group refused it (${reason})`;
  return EXPLANATIONS[reason] ?? { code: 'failed', text, hint: nothingChanged() };
}

function refusal(
  replica: Replica,
  author: SettledEntry['author'],
  { reason, winner }: { readonly reason: RejectionReason; readonly winner: Winner | null },
  what: string,
): WnError {
  // All jobs with one ticket are the same device, and a host words the refusals of their requests.
  const isOwnRequest = author === replica.device && !isRunner(replica);
  const isOwnClaim = reason === 'claimed' && isOwnRequest && winner?.author === author;
  const token = isOwnClaim ? tokenOfEntry(replica, winner.index) : null;
  const explanation = token === null ? explanationOf(reason) : claimedHere(token);
  const who = winner === null ? null : winnerDetails(replica, winner);
  const by = winner === null ? '' : say`: ${winnerText(replica, winner)}`;
  return new WnError(explanation.code, say`${what}: ${explanation.text}${by}`, {
    hint: explanation.hint,
    details: { reason, ...who },
  });
}

function winnerText(replica: Replica, { author, timeMs }: Winner): UserText {
  const { owner, ownerName } = ownerOf(replica, author);
  const ago = relativeTimeText(timeMs, replica.ports.clock.wallMs());
  return byReader({
    plain: `${authorText(deviceAndMember(replica, author))}, ${ago}`,
    piped: `${deviceNameOrShortKey(owner, ownerName)}, ${showWallTime(timeMs)}`,
  });
}

function winnerDetails(replica: Replica, { index, author, value, timeMs }: Winner) {
  const time = showWallTime(timeMs);
  return { ...ownerOf(replica, author), index, time, ...(value !== null && { value }) };
}
