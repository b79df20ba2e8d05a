/** Turns the raw outcome of an exchange into a state, and a state into the error that is stored for it. */
import { WnError } from '../../core/errors.js';
import { joinTexts } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { refusedCommitsText, refusedInExchange } from '../results/refusedCommits.js';
import type { Repository } from '../workspace/repository.js';
import type { ExchangeFacts, RemoteOutcome } from './exchangeContext.js';
import {
  gapsIn,
  isListedGap,
  type RemoteGap,
  type RemoteResultState,
  type RemoteStanding,
} from './exchangeVerdict.js';
import { standingAfterFailure } from './failover.js';
import { AboutRemote } from './gaps.js';
import { NO_ROOM_DETAILS } from './noRoom.js';

/** What other folders learn of the exchange with one remote. */
export interface ExchangeEnd extends ExchangeFacts, RemoteStanding {}

export async function endOfOutcome(
  here: Repository,
  remotes: readonly Remote[],
  { error, gaps: listed, rejected, rejectedByPeer, ...facts }: RemoteOutcome,
): Promise<ExchangeEnd> {
  const { replica } = here;
  const { name, mailbox, strongIndex = 0 } = facts;
  if (error !== null)
    return { ...facts, ...(await standingAfterFailure(here, remotes, name, error)) };
  const refusals = [
    { kind: 'refusedHere', rejected, rejectedByPeer: [] },
    { kind: 'refusedThere', rejected: [], rejectedByPeer },
  ] as const;
  const refused = refusals.flatMap(({ kind, ...runs }): RemoteGap[] => {
    const message = refusedCommitsText(refusedInExchange(replica, name, runs));
    return message === null ? [] : [{ kind, message }];
  });
  const gaps = [...refused, ...(listed ?? [])];
  const state: RemoteResultState =
    gaps.length > 0 ? { is: 'incomplete', gaps } : { is: mailbox ? 'mailed' : 'done' };
  return {
    ...facts,
    state,
    wasEverReached: true,
    hasAllDecisions: strongIndex >= replica.strong.index,
  };
}

/** The error that the list of findings shows for a remote in this state. */
export function errorToRecord(state: RemoteResultState): WnError | null {
  if ('error' in state) return state.error;
  const refusals = gapsIn(state).flatMap((gap) => (isListedGap(gap) ? [] : [gap.message]));
  if (refusals.length > 0) return new WnError('partly', joinTexts(refusals, '; '));
  // The list knows of a missing key in another way.
  const gap = gapsIn(state).find(({ kind }) => kind !== 'key');
  if (gap === undefined) return null;
  const text = gap.message instanceof AboutRemote ? gap.message.text : gap.message;
  return new WnError('partly', text, { details: gap.kind === 'room' ? NO_ROOM_DETAILS : {} });
}
