/**
 * Messages for storage work and its completion. With `asyncStorageWrites`, the driver's two storage
 * threads exchange them with the machine. Otherwise, `advance` delivers the completions.
 */
import { newMessage } from './messages.js';
import type { Raft } from './state.js';
import { APPEND_THREAD, APPLY_THREAD, type Message, type Ready } from './types.js';

type Work = Omit<Ready, 'messages'>;

/**
 * Creates the message with the data to store and the responses to deliver afterwards. Returns none
 * if there is nothing to do.
 */
export function storageAppendMessages(r: Raft, work: Work): readonly Message[] {
  const { entries, hardState, snapshot } = work;
  const idle = entries.length === 0 && hardState === null && snapshot === null;
  if (idle && r.messagesAfterAppend.length === 0) return [];
  const responses = [...r.messagesAfterAppend, ...storageAppendResponse(r, work)];
  const head = { to: APPEND_THREAD, from: r.id };
  return [newMessage('MsgStorageAppend', { ...head, ...hardState, entries, snapshot, responses })];
}

/**
 * Confirms that the log is stored up to its current end. The confirmation is valid only in this
 * term, because a later leader's append may overwrite stored entries. Therefore it goes with every
 * write while entries are unstable, not only with the last.
 */
export function storageAppendResponse(r: Raft, { snapshot }: Work): readonly Message[] {
  const { hasEntries } = r.log.unstable;
  if (!hasEntries && snapshot === null) return [];
  const last = hasEntries ? r.log.lastId() : { index: 0, term: 0 };
  return [
    newMessage('MsgStorageAppendResp', {
      to: r.id,
      from: APPEND_THREAD,
      term: r.term,
      index: last.index,
      logTerm: last.term,
      snapshot,
    }),
  ];
}

export function storageApplyMessages(r: Raft, work: Work): readonly Message[] {
  const responses = storageApplyResponse(r, work);
  if (responses.length === 0) return [];
  const entries = work.committedEntries;
  return [newMessage('MsgStorageApply', { to: APPLY_THREAD, from: r.id, entries, responses })];
}

export function storageApplyResponse(r: Raft, { committedEntries }: Work): readonly Message[] {
  if (committedEntries.length === 0) return [];
  return [
    newMessage('MsgStorageApplyResp', {
      to: r.id,
      from: APPLY_THREAD,
      entries: committedEntries,
    }),
  ];
}
