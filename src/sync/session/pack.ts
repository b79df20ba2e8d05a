/**
 * Packs runs and chunks into frames, and joins PARTs into a message. Sessions and bundles use it.
 * `outgoing.ts` handles credit and order.
 */
import { concat } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import {
  CHUNK_BYTES_MAX,
  SYNC_FRAME_BYTES_MAX,
  SYNC_MESSAGE_BYTES_MAX,
  SYNC_RUN_BYTES_MAX,
  SYNC_RUN_COMMITS_MAX,
} from '../../core/limits.js';
import { blobDigestInput } from './digest.js';
import { decodeMessage, encodeMessage } from './frames.js';
import type { CommitRun, SyncStoreQueries } from './store.js';

/** A frame that uses credit, with the number of commits and blobs that it completes. */
export interface PackedFrame {
  readonly frame: Uint8Array;
  readonly commits: number;
  readonly blobs: number;
  /** The runs of those commits. */
  readonly runs?: readonly CommitRun[];
  /** Replaces the frame in a session's digest, if set. */
  readonly mark?: Uint8Array;
}

export function countCommitsInRuns(runs: readonly CommitRun[]): number {
  return runs.reduce((sum, run) => sum + run.payloads.length, 0);
}

/** Upper bounds of the bytes added by the encoding of a run, of a payload's length, and of a PART. */
const RUN_OVERHEAD_BYTES = 160;
const PAYLOAD_OVERHEAD_BYTES = 5;
const PART_OVERHEAD_BYTES = 16;

/** Size of the first frame. It is small, so that the peer can start while larger ones are read. */
const FIRST_FRAME_BYTES = 32 * 1024;

/**
 * Yields RUNS frames in order. Their size doubles up to the limit of a frame. A run that exceeds a
 * frame is split into PARTs.
 */
export function* packRuns(runs: Iterable<CommitRun>): Generator<PackedFrame> {
  let batch: CommitRun[] = [];
  let frameBytes = FIRST_FRAME_BYTES;
  let room = frameBytes - PART_OVERHEAD_BYTES;
  for (const run of runs) {
    const size = sizeOf(run);
    if (size > room && batch.length > 0) {
      yield* framesOf(batch);
      batch = [];
      frameBytes = Math.min(2 * frameBytes, SYNC_FRAME_BYTES_MAX);
      room = frameBytes - PART_OVERHEAD_BYTES;
    }
    batch.push(run);
    room -= size;
  }
  if (batch.length > 0) yield* framesOf(batch);
}

function sizeOf(run: CommitRun): number {
  const bytes = run.payloads.reduce((sum, payload) => sum + payload.byteLength, 0);
  const count = run.payloads.length;
  assert(
    count > 0 && count <= SYNC_RUN_COMMITS_MAX,
    `a run must have 1 to ${SYNC_RUN_COMMITS_MAX} commits, got ${count}`,
  );
  assert(
    bytes <= SYNC_RUN_BYTES_MAX,
    `a run has at most ${SYNC_RUN_BYTES_MAX} bytes, got ${bytes}`,
  );
  return RUN_OVERHEAD_BYTES + bytes + count * PAYLOAD_OVERHEAD_BYTES;
}

/** The last small message. Followers get the same runs one after the other. */
let lastEncoded: { readonly runs: readonly CommitRun[]; readonly frame: Uint8Array } | null = null;

function encodeRuns(runs: readonly CommitRun[]): Uint8Array {
  const last = lastEncoded;
  if (last?.runs.length === runs.length && last.runs.every((run, at) => run === runs[at]))
    return last.frame;
  const frame = encodeMessage({ type: 'runs', runs });
  lastEncoded = frame.byteLength <= FIRST_FRAME_BYTES ? { runs, frame } : null;
  return frame;
}

function* framesOf(runs: readonly CommitRun[]): Generator<PackedFrame> {
  const commits = countCommitsInRuns(runs);
  const whole = encodeRuns(runs);
  if (whole.byteLength <= SYNC_FRAME_BYTES_MAX) {
    yield { frame: whole, commits, blobs: 0, runs };
    return;
  }
  const step = SYNC_FRAME_BYTES_MAX - PART_OVERHEAD_BYTES;
  for (let at = 0; at < whole.byteLength; at += step) {
    const last = at + step >= whole.byteLength;
    const frame = encodeMessage({ type: 'part', last, bytes: whole.subarray(at, at + step) });
    yield { frame, commits: last ? commits : 0, blobs: 0, runs: last ? runs : [] };
  }
}

/** Each frame is a copy. New memory for each reading would double the garbage of a transfer. */
let chunkBuffer: Uint8Array | undefined;

/** Yields a BLOB frame for each hash, in order. Missing chunks are reported as absent. */
export function* packBlobs(
  store: Pick<SyncStoreQueries, 'readBlob'>,
  hashes: Iterable<string>,
): Generator<PackedFrame> {
  for (const hash of hashes) {
    const bytes = store.readBlob(hash, (chunkBuffer ??= new Uint8Array(CHUNK_BYTES_MAX)));
    const frame = encodeMessage({ type: 'blob', hash, bytes });
    yield { frame, commits: 0, blobs: bytes === null ? 0 : 1, mark: blobDigestInput(hash, bytes) };
  }
}

export function packForm(hash: string, bytes: Uint8Array): PackedFrame {
  const frame = encodeMessage({ type: 'form', hash, bytes });
  return { frame, commits: 0, blobs: 1, mark: blobDigestInput(hash, bytes) };
}

/** Joins PARTs into a RUNS message of at most `SYNC_MESSAGE_BYTES_MAX`. */
export class PartAssembler {
  private parts: Uint8Array[] = [];
  private bytes = 0;

  /** True if a message has started but isn't complete. */
  get open(): boolean {
    return this.parts.length > 0;
  }

  /** Adds a part. Returns the runs after the last part, null before. Throws `invalid`. */
  add(part: { readonly last: boolean; readonly bytes: Uint8Array }): readonly CommitRun[] | null {
    this.bytes += part.bytes.byteLength;
    if (this.bytes > SYNC_MESSAGE_BYTES_MAX) {
      throw new WnError('invalid', `parts of over ${SYNC_MESSAGE_BYTES_MAX} bytes`);
    }
    this.parts.push(part.bytes);
    if (!part.last) return null;
    const message = decodeMessage(concat(this.parts));
    if (message?.type !== 'runs') throw new WnError('invalid', 'parts of something but RUNS');
    this.parts = [];
    this.bytes = 0;
    return message.runs;
  }
}
