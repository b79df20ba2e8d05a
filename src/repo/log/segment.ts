/**
 * One segment of a log as a byte stream, which is the same in a tail and in a sealed file
 * (`sealed.ts`). A segment's header says where in which log it begins, so that the segment can be
 * decoded and sent alone.
 *
 *   stream = "wnseg-1\n" record(header) record(payload)*
 *   header = CBOR [ws, dev, epoch, seq, prev | null, cap | null]
 *
 * `core/model/frame.ts` defines records and payloads. The header is the place of the segment's first
 * commit. `logs/<dev>/<epoch>/<seq>.seg` is a tail, and `.segz` is sealed.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { concat, startsWithBytes, utf8 } from '../../core/bytes.js';
import type { Commit } from '../../core/model/commit.js';
import { assert, orNull } from '../../core/errors.js';
import {
  encodeRecord,
  readRecord,
  RECORD_HEAD_BYTES,
  type FramePosition,
} from '../../core/model/frame.js';
import type { DeviceId, Epoch } from '../../core/model/ids.js';
import { FRAME_BYTES_MAX, SEGMENT_BYTES_MAX, SEGMENT_HEADER_BYTES_MAX } from '../../core/limits.js';
import type { Path } from '../../core/ports.js';
import { hex, id, nullable, record, uint, type Codec } from '../../core/encoding/codec.js';

export interface LogKey {
  readonly dev: DeviceId;
  readonly epoch: Epoch;
}

/** A position in a log: a segment, given by its first seq, and an offset in its stream. */
export interface LogOffset {
  readonly segment: number;
  readonly offset: number;
}

/** The position of a commit's record, which has `length` bytes including its head. */
export interface RecordPosition extends LogOffset {
  readonly length: number;
}

/** The start of the record of the commit `seq`. */
export interface StoredCommitStart extends LogKey, LogOffset {
  readonly seq: number;
}

export interface SegmentInfo {
  /** The seq of its first commit. */
  readonly first: number;
  readonly sealed: boolean;
  readonly file: Path;
}

export const SEGMENT_MAGIC = utf8('wnseg-1\n');

/** A tail accepts records until it has `SEGMENT_BYTES_MAX`. The last record may go beyond that. */
export const SEGMENT_STREAM_BYTES_MAX = SEGMENT_BYTES_MAX + RECORD_HEAD_BYTES + FRAME_BYTES_MAX;

const HEADER: Codec<FramePosition> = record('segment header', {
  ws: id('workspace'),
  dev: id('device'),
  epoch: id('epoch', 8),
  seq: uint('seq'),
  prev: nullable(hex('prev')),
  cap: nullable(id('capability')),
});

/** The position of the next record. */
export function offsetAfterRecord(position: RecordPosition): LogOffset {
  return { segment: position.segment, offset: position.offset + position.length };
}

/** Checks that `a` comes before `b`. */
export function isBefore(a: LogOffset, b: LogOffset): boolean {
  return a.segment === b.segment ? a.offset < b.offset : a.segment < b.segment;
}

/**
 * The header fields that the frame after `commit` leaves out, which are needed to encode or decode
 * it.
 */
export function nextFramePosition(
  commit: Commit,
  { ws, dev, epoch, seq }: FramePosition,
): FramePosition {
  // No spread: it takes ten times as long, and this runs for each commit read.
  return { ws, dev, epoch, seq: seq + 1, prev: commit.id, cap: commit.header.cap };
}

/** Encodes a segment that begins at `place` and holds these payloads. */
export function encodeSegment(place: FramePosition, payloads: readonly Uint8Array[]): Uint8Array {
  return concat([encodeSegmentHeader(place), ...payloads.map(encodeRecord)]);
}

/** Magic bytes and header. `place.ws` is the workspace's id, even before a genesis commit. */
export function encodeSegmentHeader(place: FramePosition): Uint8Array {
  assert(
    place.ws.length === 64,
    () => `a segment’s header needs a whole workspace id, got "${place.ws}"`,
  );
  return concat([SEGMENT_MAGIC, encodeRecord(encodeCanonical(HEADER.encode(place)))]);
}

/** Reads a stream's header and the offset of its first record. Null if it has none. */
export function readSegmentHeader(
  stream: Uint8Array,
): { place: FramePosition; next: number } | null {
  if (!startsWithBytes(stream, SEGMENT_MAGIC)) return null;
  const read = readRecord(stream, SEGMENT_MAGIC.byteLength, SEGMENT_HEADER_BYTES_MAX);
  const place = read.ok ? orNull(() => HEADER.decode(decodeCanonical(read.payload))) : null;
  return read.ok && place ? { place, next: read.next } : null;
}

// File names

export const LOGS_FOLDER: Path = 'logs';

const SEQ_DIGITS = 12;

export function logFolder(log: LogKey): Path {
  return `${LOGS_FOLDER}/${log.dev}/${log.epoch}`;
}

export function segmentPath(log: LogKey, first: number, form: 'tail' | 'sealed'): Path {
  assert(
    first >= 0 && first < 10 ** SEQ_DIGITS,
    `a segment’s first seq must have at most ${SEQ_DIGITS} digits, got ${first}`,
  );
  const name = String(first).padStart(SEQ_DIGITS, '0');
  return `${logFolder(log)}/${name}.${form === 'tail' ? 'seg' : 'segz'}`;
}

const SEGMENT_PATH = /^logs\/([0-9a-f]{64})\/([0-9a-f]{16})\/(\d{12})\.(segz?)$/;

/** Null for a file that isn't a segment. */
export function parseSegmentPath(file: Path): { log: LogKey; info: SegmentInfo } | null {
  const [, dev, epoch, first, suffix] = SEGMENT_PATH.exec(file) ?? [];
  if (dev === undefined || epoch === undefined) return null;
  return { log: { dev, epoch }, info: { first: Number(first), sealed: suffix === 'segz', file } };
}
