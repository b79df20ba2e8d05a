/**
 * Encoding of the messages between members: canonical CBOR lists that start with a type number. The
 * channel proves the sender. Any message may get lost.
 *
 *   0 RAFT     from, to, type, term, logTerm, index, [[term, index, type, data]…], commit,
 *              reject?, rejectHint, transfer?, reads, context
 *   1 VOTE     vote
 *   2 CERT     certificate
 *   3 FORWARD  [signed request…]        to the leader
 *   4 BALLOT   index                    the leader asks for a vote at this entry
 *   5 ASK      after                    for records of the ledger
 *   6 RECORDS  after, [record…]
 *   7 SEVERAL  [frame bytes…]           of the other kinds, in order
 *   8 INQUIRY  nonce                    from a member that has lost its votes (`recall.ts`)
 *   9 POSITION nonce, term, [term, index] of the last entry, last certified index
 */
import {
  asArray,
  asBytes,
  encodeCanonical,
  decodeCanonicalNoCopy,
  type Canonical,
} from '../../core/encoding/canonical.js';
import {
  bytes,
  flag,
  list,
  record,
  uint,
  union,
  enumByIndex,
  type Decoded,
} from '../../core/encoding/codec.js';
import { batches } from '../../core/collections.js';
import { STRONG_FRAME_BYTES_MAX } from '../limits.js';
import { newMessage } from '../raft/messages.js';
import type { Message, MessageType } from '../raft/types.js';
import { CERTIFICATE_CODEC, VOTE_CODEC } from '../strong/certificate.js';
import { RAFT_ENTRY_FIELD_CODECS } from '../strong/entry.js';
import { SIGNED_REQUEST_CODEC } from '../strong/request.js';

const { index: _index, term: _term, ...BODY } = RAFT_ENTRY_FIELD_CODECS;

/** The position of a message's type, and of a frame below, is its number on the wire. */
const RAFT_MESSAGE = record('message of Raft', {
  from: uint('member'),
  to: uint('member'),
  type: enumByIndex<MessageType>('type of message', [
    'MsgApp',
    'MsgAppResp',
    'MsgVote',
    'MsgVoteResp',
    'MsgPreVote',
    'MsgPreVoteResp',
    'MsgHeartbeat',
    'MsgHeartbeatResp',
    'MsgTransferLeader',
    'MsgTimeoutNow',
    'MsgReadIndex',
    'MsgReadIndexResp',
  ]),
  term: uint('term'),
  logTerm: uint('term'),
  index: uint('index'),
  entries: list('entries', record('entry', { term: uint('term'), index: uint('index'), ...BODY })),
  commit: uint('index'),
  reject: flag,
  rejectHint: uint('index'),
  transfer: flag,
  reads: uint('count of reads'),
  context: bytes('context'),
});

const [RAFT, SEVERAL] = [0, 7];
const OTHERS = union(
  'frame',
  'frame',
  {
    vote: { vote: VOTE_CODEC },
    certificate: { certificate: CERTIFICATE_CODEC },
    forward: { requests: list('requests', SIGNED_REQUEST_CODEC) },
    ballot: { index: uint('index') },
    ask: { after: uint('index') },
    records: { after: uint('index'), records: list('records', bytes('record')) },
    inquiry: { nonce: bytes('nonce', 16) },
    position: {
      nonce: bytes('nonce', 16),
      term: uint('term'),
      last: record('last entry', { term: uint('term'), index: uint('index') }),
      certified: uint('index'),
    },
  },
  RAFT + 1,
  { inquiry: SEVERAL + 1 },
);

export type MemberFrame =
  | { readonly frame: 'raft'; readonly message: Message }
  | Decoded<typeof OTHERS>;

/** Upper bound of the encoding overhead for each frame in a message. */
const FRAME_HEAD_BYTES = 16;

/**
 * Packs frames, in order, into as few messages as possible, because each message has a fixed cost.
 */
export function encodeFrames(frames: readonly MemberFrame[]): readonly Uint8Array[] {
  const sizeOf = (frame: Uint8Array): number => frame.byteLength + FRAME_HEAD_BYTES;
  const messages = batches(frames.map(encodeFrame), sizeOf, STRONG_FRAME_BYTES_MAX);
  return [...messages].map((all) => (all.length === 1 ? all[0]! : encodeCanonical([SEVERAL, all])));
}

function encodeFrame(frame: MemberFrame): Uint8Array {
  return encodeCanonical(
    frame.frame === 'raft' ? [RAFT, ...RAFT_MESSAGE.encode(frame.message)] : OTHERS.encode(frame),
  );
}

/** Decodes a message. The result refers to `bytes` without copying. Throws `invalid`. */
export function decodeFrames(bytes: Uint8Array): readonly MemberFrame[] {
  const parts = asArray(decodeCanonicalNoCopy(bytes, STRONG_FRAME_BYTES_MAX), 'frame');
  if (parts[0] !== SEVERAL) return [frameOf(parts)];
  return asArray(parts[1], 'frames').map((frame) =>
    frameOf(asArray(decodeCanonicalNoCopy(asBytes(frame, 'frame')), 'frame')),
  );
}

function frameOf(parts: readonly Canonical[]): MemberFrame {
  if (parts[0] !== RAFT) return OTHERS.decode(parts);
  const fields = RAFT_MESSAGE.decode(parts.slice(1));
  return { frame: 'raft', message: newMessage(fields.type, fields) };
}
