/**
 * Refuses requests that could get a number or a fencing token which is in use. The evaluation can't do
 * that, because all versions must agree on it. So whoever sends, passes on or receives a request checks.
 */
import type { Ledger } from '../../../consensus/ledger/ledger.js';
import {
  fieldAddressKey,
  isDraw,
  isRaise,
  numberWritesIn,
  type VoidStopReason,
} from '../../../consensus/strong/draws.js';
import { parseSignedRequest } from '../../../consensus/strong/request.js';
import type { SignedRequest } from '../../../consensus/strong/types.js';
import { WnError } from '../../../core/errors.js';
import { elsewhere, shell, wn } from '../../../core/hints/commandLine.js';
import { say, type UserText } from '../../../core/phrase.js';
import type { Replica } from '../../../repo/replica.js';
import { lastKnownPath } from '../../../tree/paths/lastPath.js';
import { hasVoidNotes } from '../../workspace/voidRecord.js';
import { currentValue, stoppingNumbers, unpassedVoidToken, type OpenNumber } from './voidState.js';

export const RAISE_REPAIR = say`to let them go on, run on a device with the right strong: ${shell`${elsewhere(wn('sync'))} && ${elsewhere(wn('anchors void', { raise: true }))}`}`;
export const CLAIMS_STOPPED_TEXT =
  'claims have stopped, because a recovery has dropped fencing tokens that are higher than the next one';
export const TOKENS_REPAIR = say`to let them go on, run on the device that made the workspace: ${shell`${elsewhere(wn('sync'))} && ${elsewhere(wn('anchors recover'))}`}`;

export function drawsStoppedText({ view }: Replica, { node, path, value }: OpenNumber): string {
  const counter = `${path.join('.')} in ${lastKnownPath(view, node)}`;
  return `draws of ${counter} have stopped, because a recovery has dropped numbers up to ${value} that are in use`;
}

/** Null if all may go on. A request that has an answer already always may. */
export function whyRequestsStop(
  replica: Replica,
  ledger: Ledger,
  requests: readonly SignedRequest[],
): WnError | null {
  if (requests.length === 0 || !hasVoidNotes(replica)) return null;
  const asked = requests
    .map(parseSignedRequest)
    .flatMap(({ id, request }) => (ledger.state.answered.get(id) === undefined && request) || []);
  const hasClaim = asked.some(({ actions }) => actions.some(({ action }) => action === 'claim'));
  if (hasClaim && unpassedVoidToken(replica) !== null)
    return stoppedError('void_tokens', CLAIMS_STOPPED_TEXT, TOKENS_REPAIR);
  const drawn = new Set(
    asked.flatMap((request) =>
      numberWritesIn(isRaise(request) ? [] : request.actions)
        .filter((write) => isDraw(request, write, currentValue(replica, ledger, write)))
        .map(fieldAddressKey),
    ),
  );
  if (drawn.size === 0) return null;
  const stopped = stoppingNumbers(replica, ledger).find((one) => drawn.has(fieldAddressKey(one)));
  if (stopped === undefined) return null;
  return stoppedError('void_numbers', drawsStoppedText(replica, stopped), RAISE_REPAIR);
}

/** True if a note that stops a draw may be here, but wait for an entry that this voter hasn't applied. */
export function mayMissVoidNotes(replica: Replica, requests: readonly SignedRequest[]): boolean {
  return (
    requests.some(
      (signed) => numberWritesIn(parseSignedRequest(signed).request?.actions ?? []).length > 0,
    ) &&
    replica.strong.successions.length > 0 &&
    replica.index.hasPendingCommits()
  );
}

/** Throws `denied`. */
export function checkRequestsNotStopped(...asked: Parameters<typeof whyRequestsStop>): void {
  const error = whyRequestsStop(...asked);
  if (error !== null) throw error;
}

/** With `denied`, every version knows that the request hasn't counted, and doesn't repeat it. */
function stoppedError(reason: VoidStopReason, message: string, hint: UserText): WnError {
  return new WnError('denied', message, { safe: 'nothing was changed', hint, details: { reason } });
}
