/**
 * The calls to a decider on another device, and their replies. A message is a canonical CBOR list
 * that starts with its number. Calls are answered in order. `wire.ts` has the messages between
 * members.
 *
 *   0 SUBMIT   timeoutMs, hops, [signed request…]   → 8 REACHED
 *   1 REFRESH  timeoutMs, hops                      → 8 REACHED
 *   2 AFTER    index                                → 9 RECORDS…
 *   3 STATUS   timeoutMs, hops                      → 10 STATE
 *   4 ATTEST   timeoutMs, hops, nonce, worknode     → 12 ATTESTED
 *   5 WAIT     timeoutMs, hops, index               → 13 WOKEN
 *   6 SUBMIT_EARLY, like SUBMIT, while the requests' commits are still on their way
 *   7 QUEUE    timeoutMs, hops, [node, id, rank | null, leftMs]    → 14 PLACED
 *
 *   8 REACHED  index             the ledger has the outcomes, or all that a majority had confirmed
 *   9 RECORDS  last?, [record…]
 *  10 STATE    group, term, leader | null, commit, [[device, address, role, state]…]
 *  11 REFUSED  code, text
 *  12 ATTESTED [[member id, configuration's index, index, last, signature]…]
 *  13 WOKEN                      after a later entry, or at the time-out
 *  14 PLACED   [rank, turn?] | null
 *
 * Any call may be answered by 11 REFUSED. `hops` limits how many more members may forward the
 * call. Unknown types are refused.
 */
import {
  asText,
  checkCborItemCount,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import {
  bytes,
  flag,
  hex,
  id,
  list,
  enumByName,
  nullable,
  identityCodec,
  record,
  text,
  uint,
  union,
  type Codec,
  type Decoded,
  type DecodedFields,
} from '../../core/encoding/codec.js';
import { SYNC_REASON_CHARS_MAX } from '../../core/limits.js';
import {
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_FRAME_BYTES_MAX,
  STRONG_RPC_CBOR_ITEMS_MAX,
  STRONG_MEMBERS_MAX,
} from '../limits.js';
import { NODE_ID_CODEC } from '../strong/actions.js';
import { SIGNED_REQUEST_CODEC } from '../strong/request.js';
import { ATTESTATIONS_CODEC, INQUIRY_FIELD_CODECS } from '../strong/fresh.js';

const CALL_OPTIONS = {
  timeoutMs: { ...uint('time-out'), encode: (ms: number) => Math.ceil(ms) },
  hops: uint('hops'),
};

const SUBMISSION = {
  ...CALL_OPTIONS,
  requests: list('requests', SIGNED_REQUEST_CODEC, STRONG_FORWARDED_TOGETHER_MAX, 1),
};

export const WAITER_FIELD_CODECS = {
  /** Random, and the same in all calls of one `wn claim`. */
  id: hex('waiter', 8),
  /** From the answer to its first call. */
  rank: nullable(uint('rank')),
  /** The time until it gives up. */
  leftMs: CALL_OPTIONS.timeoutMs,
};
const WAITER = record('waiter', { node: NODE_ID_CODEC, ...WAITER_FIELD_CODECS });
export type ClaimWaiter = Decoded<typeof WAITER>;

export const QUEUE_PLACE_CODEC = record('place in a queue', { rank: uint('rank'), isTurn: flag });
export type QueuePlace = Decoded<typeof QUEUE_PLACE_CODEC>;

const CALL = union('question', 'ask', {
  submit: SUBMISSION,
  refresh: CALL_OPTIONS,
  after: { index: uint('index') },
  status: CALL_OPTIONS,
  attest: { ...CALL_OPTIONS, ...INQUIRY_FIELD_CODECS },
  wait: { ...CALL_OPTIONS, index: uint('index') },
  submitEarly: SUBMISSION,
  queue: { ...CALL_OPTIONS, waiter: WAITER },
});
export type RpcCall = Decoded<typeof CALL>;

/** Text for people. Control characters, which could steer a terminal, are removed. */
function printable(what: string, charsMax = Infinity): Codec<string> {
  return identityCodec((value) => asText(value, what).slice(0, charsMax).replace(/\p{C}/gu, ' '));
}

const MEMBER = record('member', {
  device: id('device'),
  address: printable('address'),
  /** `outgoing` members vote until the current configuration change has ended. */
  role: enumByName('role', ['voter', 'outgoing', 'learner']),
  /** Only the leader knows whether another member is `behind` or `away`. */
  state: enumByName('state', ['leads', 'follows', 'behind', 'away', 'unknown']),
});
export type MemberStatus = Decoded<typeof MEMBER>;

const STATUS = {
  group: id('group'),
  term: uint('term'),
  /** Null if no leader is known. */
  leader: nullable(id('device')),
  /** Index of the last committed entry. */
  commit: uint('index'),
  members: list('members', MEMBER, 3 * STRONG_MEMBERS_MAX),
};
export type GroupStatus = DecodedFields<typeof STATUS>;

const REPLY = union(
  'answer',
  'say',
  {
    /** The callee's ledger holds the result up to this index. */
    reached: { index: uint('index') },
    /** In the format of `Ledger.take`. */
    records: { last: flag, records: list('records', bytes('record')) },
    state: STATUS,
    refused: { code: text('code'), text: printable('reason', SYNC_REASON_CHARS_MAX) },
    attested: { attestations: ATTESTATIONS_CODEC },
    woken: {},
    placed: { place: nullable(QUEUE_PLACE_CODEC) },
  },
  8,
);
export type RpcReply = Decoded<typeof REPLY>;

export function encodeCall(call: RpcCall): Uint8Array {
  return encodeCanonical(CALL.encode(call));
}

/** Throws `invalid`. */
export function decodeCall(bytes: Uint8Array): RpcCall {
  return CALL.decode(bounded(bytes));
}

export function encodeReply(reply: RpcReply): Uint8Array {
  return encodeCanonical(REPLY.encode(reply));
}

/** Throws `invalid`. */
export function decodeReply(bytes: Uint8Array): RpcReply {
  return REPLY.decode(bounded(bytes));
}

function bounded(bytes: Uint8Array): Canonical {
  checkCborItemCount(bytes, STRONG_RPC_CBOR_ITEMS_MAX);
  return decodeCanonical(bytes, STRONG_FRAME_BYTES_MAX);
}

/** The text of a refusal by a voter that has stopped after an error of its disk. */
export const DISK_FAILED_TEXT = 'its disk has failed';
