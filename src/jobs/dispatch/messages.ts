/**
 * The messages between a worker and the anchor that leads its group (docs/design/dispatch.md). A
 * message is a canonical CBOR list that starts with its position in one of the two tables, so the
 * tables only grow at their end.
 */
import { ENCODED_CAP_CODEC } from '../../caps/cap.js';
import { STRONG_FORWARDED_TOGETHER_MAX } from '../../consensus/limits.js';
import { PROOF_CODEC } from '../../consensus/receipts/receiptText.js';
import { NODE_ID_CODEC, NODE_NAME_CODEC } from '../../consensus/strong/actions.js';
import { SIGNED_REQUEST_CODEC } from '../../consensus/strong/request.js';
import { OUTCOME_CODEC } from '../../consensus/strong/outcome.js';
import {
  flag,
  id,
  list,
  nullable,
  record,
  text,
  uint,
  union,
  type Decoded,
} from '../../core/encoding/codec.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import { RUN_CODEC } from '../../sync/session/frames.js';

/** The interval at which a worker asks for the state of its queue, which shows both sides alive. */
export const PING_MS = 5_000;

const CALL = uint('number of a call');

export const TO_LEADER = union('message of a worker', 'say', {
  /** The first message. */
  serve: { queue: text('queue') },
  /** Asks for so many more offers. */
  want: { count: uint('count of offers') },
  /** Withdraws all wishes for offers. */
  rest: {},
  /** Gives an offer back. The worker doesn't get that job again for this long. */
  pass: { name: NODE_NAME_CODEC, forMs: uint('pause') },
  ping: {},
  store: { call: CALL, runs: list('runs', RUN_CODEC) },
  submit: {
    call: CALL,
    timeoutMs: uint('time-out'),
    wantsProofs: flag,
    /** True if the requests only record steps or renew claims, which no sync has to show at once. */
    isRecord: flag,
    requests: list('requests', SIGNED_REQUEST_CODEC, STRONG_FORWARDED_TOGETHER_MAX, 1),
  },
});
export type ToLeader = Decoded<typeof TO_LEADER>;

/** The commit that created some jobs, and the later headers of its log up to a signature. */
const SUBMISSION = record('submission', {
  run: RUN_CODEC,
  /** The chain of the capability that the commit cites, without the root. */
  caps: list('capabilities', ENCODED_CAP_CODEC, CAP_DEPTH_MAX),
});
export type Submission = Decoded<typeof SUBMISSION>;

const OFFER = record('offer', {
  name: NODE_NAME_CODEC,
  node: NODE_ID_CODEC,
  decidedAt: nullable(uint('index')),
  /** True if the job depends on no other job, answer or attached file. */
  isSelfContained: flag,
  /** The length of the output that the run appends to. A copy with another length is out of date. */
  outputChars: uint('length of the output'),
  /**
   * The entries that wrote the job's fields and its record. A commit that created the job is in the
   * last `submission` message. Null if the worker has to read the job from its own copy.
   */
  entries: nullable(list('entries', PROOF_CODEC)),
});
export type Offer = Decoded<typeof OFFER>;

/** The newest commits and the newest entry that changed something other than a job. */
const FILE_VERSION = record('version of the files', {
  commits: list('commits', record('commit', { log: id('log', 16), seq: uint('seq') })),
  strong: uint('index'),
});
export type VersionOfFiles = Decoded<typeof FILE_VERSION>;

const ANSWER = record('answer', {
  index: uint('index'),
  timeMs: uint('time'),
  outcome: OUTCOME_CODEC,
  /** The fencing token, if the request made a claim that is still in force. */
  token: nullable(uint('token')),
  proof: nullable(PROOF_CODEC),
});
export type Answer = Decoded<typeof ANSWER>;

export const TO_WORKER = union('message of a leader', 'say', {
  /** The first message, and again after each change. An anchor that doesn't lead hangs up. */
  files: { version: FILE_VERSION },
  /** `isFirst`: no other worker has been connected for longer. */
  status: { due: uint('due jobs'), waiting: uint('waiting scripts'), isFirst: flag },
  submission: { submission: SUBMISSION },
  offer: { offer: OFFER },
  /** A job of the worker's queue that no worker may run. */
  refusal: { name: NODE_NAME_CODEC, attempt: uint('attempt'), reason: text('reason') },
  /** The job under the claim of this entry was cancelled. */
  cancel: { entry: uint('index') },
  stored: { call: CALL },
  answers: { call: CALL, answers: list('answers', ANSWER) },
  failed: { call: CALL, code: text('code') },
});
export type ToWorker = Decoded<typeof TO_WORKER>;
