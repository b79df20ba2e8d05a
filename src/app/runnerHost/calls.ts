/**
 * The calls of a job without a copy, and their answers (docs/design/runners.md). A call's position in
 * the table is its number on the wire, so the table only grows at its end.
 */
import { QUEUE_PLACE_CODEC, WAITER_FIELD_CODECS } from '../../consensus/driver/rpcMessages.js';
import { NODE_ID_CODEC } from '../../consensus/strong/actions.js';
import { SIGNED_REQUEST_CODEC } from '../../consensus/strong/request.js';
import { asArray, type Canonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  enumByName,
  flag,
  hex,
  identityCodec,
  list,
  nullable,
  record,
  text,
  uint,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { asValue } from '../../core/encoding/value.js';
import { EXIT_BY_ERROR_CODE, WnError, receivedHint, type ErrorCode } from '../../core/errors.js';
import { printTextsIn } from '../../core/phrase.js';
import { TAG_STATE_CODEC } from '../../repo/tags/api.js';
import { toFieldValue } from '../../tree/fields/field.js';
import {
  COMMIT_PLACE,
  COMMIT_RUN,
  JSON_OBJECT,
  NOTHING,
  PATH,
  SERVER_WATCH,
  TAG,
  TEXTS,
  TOKEN,
} from './callParts.js';
import { DEPLOY_CALLS } from './deployCalls.js';

const NONCE = bytes('nonce', 16);
const POSITIONS = list('positions', uint('position'));
/** The committed `wn.yaml`. */
const SCHEMA = text('schema');

const ERROR = record('error', {
  code: text('code'),
  message: text('message'),
  hint: nullable(text('hint')),
  details: JSON_OBJECT,
});

export const ERROR_CODEC: Codec<WnError> = {
  encode: ({ code, message, hint = null, details }) =>
    ERROR.encode({ code, message, hint, details: printTextsIn(details) }),
  decode(value) {
    const { code, message, hint, details } = ERROR.decode(value);
    const known = Object.hasOwn(EXIT_BY_ERROR_CODE, code) ? (code as ErrorCode) : 'failed';
    return new WnError(known, message, {
      details: { ...details },
      hint: receivedHint(hint ?? undefined),
    });
  },
};

/** The host's first message. */
export const HOST_FACTS = record('host', {
  /** The addresses of the group's voters now. */
  voters: TEXTS,
  /** An anchor decides only as a voter. Other hosts pass requests on. */
  isAnchor: flag,
  /** False if a storage decides, which this host may be far behind. */
  isCurrent: flag,
  /** True if a commit has given the job's device its name. */
  isIntroduced: flag,
});
export type HostFacts = Decoded<typeof HOST_FACTS>;

/** A request without its capabilities. The job checks it, adds those, and signs. */
const DRAFT = bytes('request');

const FIELD = record('field', {
  key: text('name of a field'),
  crdt: enumByName('type of field', ['register', 'set', 'counter']),
  value: {
    encode: (value: ReturnType<typeof toFieldValue>): Canonical => value,
    decode: (value: Canonical | undefined) => toFieldValue(asValue(value)),
  },
});

const PIECE = record('piece', { hash: text('hash'), size: uint('size'), bytes: bytes('piece') });
const REVISION = text('revision');

const CALLS = {
  show: [record('show', { path: PATH, strong: flag }), JSON_OBJECT],
  /** Returns the next piece from `offset` on. */
  read: [record('read', { path: PATH, strong: flag, offset: uint('offset') }), PIECE],
  /** Null if the change needs an ordinary commit. */
  planFields: [
    record('planFields', {
      ...{ path: PATH, assignments: TEXTS, expect: TEXTS },
      ...{ strong: flag, token: nullable(TOKEN), nonce: NONCE },
    }),
    nullable(
      record('plan of fields', {
        ...{ draft: DRAFT, node: NODE_ID_CODEC, path: PATH, schema: SCHEMA },
        before: list('fields', FIELD),
        /** The expectations that only fail if somebody else was faster. */
        relative: POSITIONS,
        overrules: flag,
      }),
    ),
  ],
  planClaim: [
    record('planClaim', { path: PATH, leaseMs: uint('lease'), nonce: NONCE }),
    record('plan of a claim', { draft: DRAFT, isDone: flag }),
  ],
  /** Without `leaseMs`, a renewal keeps the claim's lease. */
  planLease: [
    record('planLease', {
      ...{ action: enumByName('action', ['renew', 'handIn', 'unclaim']), token: TOKEN },
      ...{ leaseMs: nullable(uint('lease')), nonce: NONCE },
    }),
    record('plan of a lease', { draft: DRAFT, path: PATH }),
  ],
  submit: [
    record('submit', { signed: SIGNED_REQUEST_CODEC, about: text('subject') }),
    record('decision', {
      receipt: text('receipt'),
      /** The token of the claim that the request has made, while that is in force. */
      token: nullable(TOKEN),
      /** What a strong commit's result says about other files and claims, or a new claim's `conflicts`. */
      notes: JSON_OBJECT,
      /** The words for a rejection, and the expectations that don't hold. */
      refusal: nullable(ERROR_CODEC),
      failed: POSITIONS,
    }),
  ],
  /** Returns the entry that made the claim on a path, once the strong log has an entry after `after`. */
  watchClaim: [
    record('watchClaim', { path: PATH, after: nullable(uint('index')) }),
    record('claim', { holder: nullable(uint('entry')), index: uint('index') }),
  ],
  planFile: [
    record('planFile', {
      ...{ path: PATH, title: nullable(text('title')), folder: flag },
      ...{ type: nullable(text('type')), assignments: TEXTS },
    }),
    record('plan of a file', {
      ...{ place: COMMIT_PLACE, schema: SCHEMA },
      /** The last folder on the path that exists, and the number of missing ones below it. */
      ...{ parent: NODE_ID_CODEC, missing: uint('missing folders') },
      /** Always 0. Fields are known by their position, so these must stay. */
      ...{ number: uint('number'), taken: uint('taken names') },
    }),
  ],
  /** For a commit without changes. It follows all writes to `node`. */
  planCommit: [record('planCommit', { node: nullable(NODE_ID_CODEC) }), COMMIT_PLACE],
  /** Answers once a majority of the voters has the commits. */
  store: [record('store', COMMIT_RUN), NOTHING],
  /** See `Decider.waitInQueue`. */
  queue: [record('queue', { path: PATH, ...WAITER_FIELD_CODECS }), nullable(QUEUE_PLACE_CODEC)],
  /** Chooses a task's name. With `reserves`, no other job has it, and the request reserves it. */
  planTask: [
    record('planTask', {
      ...{ title: text('title'), type: nullable(text('type')), assignments: TEXTS },
      ...{ scope: NODE_ID_CODEC, reserves: flag, nonce: NONCE },
    }),
    record('plan of a task', {
      ...{ draft: nullable(DRAFT), schema: SCHEMA },
      ...{ number: uint('number'), taken: uint('taken names') },
    }),
  ],
  showAt: [record('showAt', { path: PATH, at: REVISION, strong: flag }), JSON_OBJECT],
  readAt: [
    record('readAt', { path: PATH, at: REVISION, strong: flag, offset: uint('offset') }),
    PIECE,
  ],
  /** Returns the details of a tag, or without a name the list of all. */
  listTags: [record('listTags', { name: nullable(TAG), strong: flag }), JSON_OBJECT],
  /** With a `move`, `notes` has the servers that refused its state. Without one, it is the command's result. */
  planTag: [
    record('planTag', {
      ...{ name: TAG, rev: nullable(REVISION), isDelete: flag, expect: nullable(REVISION) },
      ...{ force: flag, strong: flag, message: nullable(text('message')) },
    }),
    record('plan of a tag', {
      notes: nullable(JSON_OBJECT),
      move: nullable(
        record('move', {
          ...{
            place: COMMIT_PLACE,
            state: nullable(TAG_STATE_CODEC),
            previous: nullable(text('state')),
          },
          /** If the group must decide: the entry that last decided the tag, or 0. */
          after: nullable(uint('index')),
        }),
      ),
    }),
  ],
  /** Returns the request that accepts the proposal in `commit`. Fails if another move was faster. */
  planDecision: [
    record('planDecision', {
      ...{ name: TAG, commit: hex('commit'), nonce: NONCE },
      proposal: record('proposal', { nonce: hex('nonce', 16), after: uint('index') }),
    }),
    DRAFT,
  ],
  /** Returns once the servers have answered a move of the tag, or when the call's time is over. */
  watchServers: [record('watchServers', SERVER_WATCH), JSON_OBJECT],
  /** Returns the files that a move by hand would change, if `wn deploy` has made the tag's state. */
  shippedByMove: [
    record('shippedByMove', { name: TAG, state: TAG_STATE_CODEC }),
    nullable(JSON_OBJECT),
  ],
  ...DEPLOY_CALLS,
} as const;

export type RunnerCall = keyof typeof CALLS;
export type RunnerQuestion<Call extends RunnerCall> = Decoded<(typeof CALLS)[Call][0]>;
export type RunnerAnswer<Call extends RunnerCall> = Decoded<(typeof CALLS)[Call][1]>;

/** Jobs recognise an anchor of an earlier version by these words, so they must not change. */
export const UNKNOWN_CALL_TEXT = 'a call that this version doesn’t know';

const ENVELOPE = record('call', {
  number: uint('number of a call'),
  timeoutMs: uint('time-out'),
  question: identityCodec<Canonical>((value) => value ?? null),
});

function codecsOf<Call extends RunnerCall>(
  call: Call,
): readonly [Codec<RunnerQuestion<Call>>, Codec<RunnerAnswer<Call>>] {
  return CALLS[call] as unknown as ReturnType<typeof codecsOf<Call>>;
}

export function encodeCall<Call extends RunnerCall>(
  call: Call,
  question: RunnerQuestion<Call>,
  timeoutMs: number,
): Canonical {
  return ENVELOPE.encode({
    number: Object.keys(CALLS).indexOf(call),
    timeoutMs: Math.max(0, Math.floor(timeoutMs)),
    question: codecsOf(call)[0].encode(question),
  });
}

/** Throws `invalid`. */
export function decodeCall(value: Canonical): {
  readonly call: RunnerCall;
  readonly question: RunnerQuestion<RunnerCall>;
  readonly timeoutMs: number;
} {
  const { number, timeoutMs, question } = ENVELOPE.decode(value);
  const call = Object.keys(CALLS)[number] as RunnerCall | undefined;
  if (call === undefined) throw new WnError('invalid', UNKNOWN_CALL_TEXT);
  return { call, timeoutMs, question: codecsOf(call)[0].decode(question) };
}

export function encodeAnswer<Call extends RunnerCall>(
  call: Call,
  answer: RunnerAnswer<Call>,
): Canonical {
  return [true, codecsOf(call)[1].encode(answer)];
}

export function encodeFailure(error: WnError): Canonical {
  return [false, ERROR_CODEC.encode(error)];
}

/** Returns the host's error if the call has failed there. Throws `invalid`. */
export function decodeAnswer<Call extends RunnerCall>(
  call: Call,
  value: Canonical,
): RunnerAnswer<Call> | WnError {
  const [isDone, content] = asArray(value, 'answer', 2);
  return isDone === true ? codecsOf(call)[1].decode(content) : ERROR_CODEC.decode(content);
}
