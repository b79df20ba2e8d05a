/** Creates and classifies messages. `step.ts` handles them. */
import { assert } from '../../core/errors.js';
import { NONE, type Message, type MessageType } from './types.js';

export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Creates a message; fields default to 0, empty, null or false. */
export function newMessage(type: MessageType, fields: Partial<Message> = {}): Message {
  return {
    type,
    to: NONE,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    transfer: false,
    reads: 0,
    context: NO_BYTES,
    ...fields,
  };
}

const RESPONSES: ReadonlySet<MessageType> = new Set<MessageType>([
  'MsgAppResp',
  'MsgVoteResp',
  'MsgPreVoteResp',
  'MsgHeartbeatResp',
  'MsgReadIndexResp',
]);

export function isResponse(type: MessageType): boolean {
  return RESPONSES.has(type);
}

export function voteResponseType(type: MessageType): 'MsgVoteResp' | 'MsgPreVoteResp' {
  assert(type === 'MsgVote' || type === 'MsgPreVote', `${type} is not a vote`);
  return type === 'MsgVote' ? 'MsgVoteResp' : 'MsgPreVoteResp';
}

/**
 * Returns true for messages that promise durable state: votes and acknowledged entries (thesis
 * §3.8).
 */
export function promisesDurability(type: MessageType): boolean {
  return type === 'MsgAppResp' || type === 'MsgVoteResp' || type === 'MsgPreVoteResp';
}

/**
 * Returns true if a message may be sent before the entries and hard state of its `Ready` are
 * durable. A leader's messages may (thesis §10.2.1), since the leader's own copy only counts once
 * stored.
 *
 * Vote requests must wait. A crash could remove the end of the log that they describe, and the
 * votes would then support a shorter log in the same term.
 */
export function mayPrecedePersistence(message: Message): boolean {
  return message.type !== 'MsgVote' && !promisesDurability(message.type);
}
