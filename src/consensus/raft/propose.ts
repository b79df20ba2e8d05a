/** A leader's handling of proposals: size limits, and one configuration change at a time. */
import { orNull } from '../../core/errors.js';
import { changeConf, isJoint } from './confChange.js';
import { decodeConfChange } from './confCodec.js';
import { payloadsSize } from './entries.js';
import { NO_BYTES } from './messages.js';
import { broadcastAppend } from './replicate.js';
import { send } from './send.js';
import type { Raft } from './state.js';
import { NONE, type ConfChange, type RaftEntry, type StepResult } from './types.js';

/** Throws `WnError('invalid')` for a configuration change that can't be decoded. */
export function handleProposal(r: Raft, proposed: readonly RaftEntry[]): StepResult {
  if (r.leadTransferee !== NONE) return 'transferring';
  if (!fits(r, payloadsSize(proposed))) return 'uncommittedFull';
  const changes = proposed.map(({ type, data }) =>
    type === 'confChange' ? decodeConfChange(data) : null,
  );
  const entries = proposed.map((entry, at) => {
    const change = changes[at] ?? null;
    return change === null || admitsChange(r, change, at) ? entry : EMPTY;
  });
  appendEntries(r, entries);
  broadcastAppend(r);
  return 'ok';
}

/**
 * Returns true if the proposal fits. Entries without payload always do, and so does the first
 * uncommitted one.
 */
function fits(r: Raft, size: number): boolean {
  const used = r.uncommittedSize;
  return used === 0 || size === 0 || used + size <= r.settings.maxUncommittedSize;
}

/** Replaces a refused configuration change, so that its proposer sees it fail. */
const EMPTY: RaftEntry = { term: 0, index: 0, type: 'normal', data: NO_BYTES };

function admitsChange(r: Raft, change: ConfChange, at: number): boolean {
  if (!isApplicable(r, change)) return false;
  r.pendingConfIndex = r.log.lastIndex() + at + 1;
  r.settings.onStep?.(r, { proposed: change });
  return true;
}

/** Returns true if a configuration change can be proposed now, because no other is in progress. */
export function canProposeConfChange(r: Raft): boolean {
  return r.pendingConfIndex <= r.log.applied && !isJoint(r.tracker.conf);
}

/**
 * With no change pending, the active configuration is the last one in the log. So a change that can
 * be applied here can be applied everywhere, and a change that would stop its members never enters
 * the log.
 */
function isApplicable(r: Raft, change: ConfChange): boolean {
  const { conf } = r.tracker;
  if (r.pendingConfIndex > r.log.applied) return false;
  if (!isJoint(conf) && change.changes.length === 0) return false;
  return orNull(() => changeConf(conf, change)) !== null;
}

/** Appends entries of the current term to the leader's own log. */
export function appendEntries(r: Raft, entries: readonly Pick<RaftEntry, 'type' | 'data'>[]): void {
  const first = r.log.lastIndex() + 1;
  const own = entries.map(({ type, data }, at) => ({
    term: r.term,
    index: first + at,
    type,
    data,
  }));
  r.uncommittedSize += payloadsSize(own);
  r.settings.onStep?.(r, { appended: own });
  // The leader's own copy counts only once it is durable, like any other.
  send(r, 'MsgAppResp', r.id, { index: r.log.append(own) });
}

/**
 * Subtracts applied entries. The sum may be lower than the true uncommitted size, but never higher.
 */
export function reduceUncommittedSize(r: Raft, entries: readonly RaftEntry[]): void {
  r.uncommittedSize = Math.max(0, r.uncommittedSize - payloadsSize(entries));
}
