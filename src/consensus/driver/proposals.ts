/** Decides which requests, and which entries of a leader, may enter the log. */
import { WnError } from '../../core/errors.js';
import { LEADER_CLOCK_AHEAD_MAX_MS } from '../limits.js';
import type { RaftEntry, Message } from '../raft/types.js';
import { decodeEntryData } from '../strong/entry.js';
import { earliestEntryTime, whyInadmissible } from '../strong/evaluate.js';
import { changesConfiguration, parseSignedRequest, nullIfInvalid } from '../strong/request.js';
import type { StrongState } from '../strong/state.js';
import type { SignedRequest } from '../strong/types.js';

/**
 * Returns true for a configuration change. An unreadable request counts as an ordinary one; its
 * evaluation rejects it.
 */
export function isConfChangeRequest(signed: SignedRequest): boolean {
  const { request } = parseSignedRequest(signed);
  return request !== null && changesConfiguration(request);
}

/**
 * Returns true if the leader's clock is so far ahead that its entries would make other members'
 * requests stale. Committed entries, and times that the log has already reached, are always
 * accepted.
 */
export function isLeaderClockTooFarAhead(
  { entries, commit }: Message,
  nowMs: number,
  reachedMs: number,
): boolean {
  let latestMs = Math.max(nowMs + LEADER_CLOCK_AHEAD_MAX_MS, reachedMs);
  for (const entry of entries) {
    const timeMs = timeOf(entry);
    if (entry.index <= commit) latestMs = Math.max(latestMs, timeMs);
    else if (timeMs > latestMs) return true;
  }
  return false;
}

/** Returns an entry's time, or 0 if its data is unreadable; the evaluation judges such entries. */
function timeOf({ type, data }: RaftEntry): number {
  if (type !== 'normal' || data.byteLength === 0) return 0;
  return nullIfInvalid(() => decodeEntryData(data))?.timeMs ?? 0;
}

/**
 * Refuses requests that could never be accepted, before they take up space in the log, which is
 * never trimmed. This is only a first check: the outcome that counts is computed from the log
 * alone. Conflicts with other requests are left to the log.
 *
 * Throws `denied` if nobody signed the request or its author lacks the right, `clock` if its
 * timestamp is too old or too far ahead.
 */
export function checkAdmissible(state: StrongState, signed: SignedRequest, nowMs: number): void {
  const timeMs = Math.max(nowMs, earliestEntryTime(state));
  const type = isConfChangeRequest(signed) ? 'confChange' : 'normal';
  const reason = whyInadmissible(state, type, timeMs, signed);
  if (reason === null) return;
  const ofClock = reason === 'stale' || reason === 'ahead';
  throw new WnError(ofClock ? 'clock' : 'denied', `the group would refuse that (${reason})`, {
    safe: 'nothing was changed',
    hint: ofClock ? 'set the clock of this machine, then try again' : undefined,
    details: { reason },
  });
}
