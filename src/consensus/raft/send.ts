/** Creates and queues messages. Messages that promise durable state wait for it. */
import { assert } from '../../core/errors.js';
import { newMessage, promisesDurability } from './messages.js';
import type { Raft } from './state.js';
import type { RaftId, Message, MessageType } from './types.js';

/**
 * Sends a message. Votes carry the term of their election, proposals and read requests none, and
 * other messages this member's term.
 */
export function send(r: Raft, type: MessageType, to: RaftId, fields: Partial<Message> = {}): void {
  const termless = type === 'MsgProp' || type === 'MsgReadIndex';
  const message = newMessage(type, { from: r.id, term: termless ? 0 : r.term, ...fields, to });
  assert(termless === (message.term === 0), `${type} of term ${message.term}`);
  if (promisesDurability(type)) {
    r.messagesAfterAppend.push(message);
  } else {
    assert(to !== r.id, `${type} to itself`);
    r.messages.push(message);
  }
  r.settings.onStep?.(r, { sent: message });
}
