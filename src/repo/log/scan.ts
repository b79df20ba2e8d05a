/**
 * Reads a log from a given point, segment by segment. Unreadable bytes never throw. They are
 * reported as a torn tail or as damage, and reading continues with the next segment, whose header
 * names its place. Doesn't decode payloads. Holds at most one segment in memory.
 */
import { readRecord, type FramePosition } from '../../core/model/frame.js';
import type { Deflate, Path, Storage } from '../../core/ports.js';
import { unseal, type UnsealResult } from './sealed.js';
import {
  isBefore,
  readSegmentHeader,
  segmentPath,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
  type LogOffset,
  type RecordPosition,
  type SegmentInfo,
} from './segment.js';
import { isTorn } from './torn.js';

/** The beginning of a segment. After damage, decoding can restart here. */
export interface ScannedSegmentStart {
  readonly kind: 'segment';
  readonly place: FramePosition;
  readonly file: Path;
}

export interface ScannedCommit {
  readonly kind: 'commit';
  readonly seq: number;
  /** A copy, so that keeping it doesn't keep the whole segment in memory. */
  readonly payload: Uint8Array;
  readonly position: RecordPosition;
}

/**
 * Bytes at the end of a log that an interrupted append left behind. The holder of the writer lock
 * may truncate them.
 */
export interface TornTail extends LogOffset {
  readonly kind: 'torn';
  readonly file: Path;
  /** From `offset` to the end of the file. */
  readonly bytes: number;
}

/**
 * Damaged bytes. Unlike a torn tail, they are never truncated. Peers may still have the lost
 * commits.
 */
export interface LogDamage {
  readonly kind: 'damage';
  readonly file: Path;
  /** Offset in the file. 0 if the damage concerns the whole file. */
  readonly offset: number;
  readonly what: string;
  /** The unreadable seqs, from `from` up to but excluding `to`. A null `to` means the log's end. */
  readonly lost: { readonly from: number; readonly to: number | null };
}

export type ScanItem = ScannedSegmentStart | ScannedCommit | TornTail | LogDamage;

/** A record's position, and its commit's seq. */
interface Start extends LogOffset {
  readonly seq: number;
}

export interface LogScanOptions {
  /** Start here, at the record of commit `seq`. */
  readonly from?: Start | undefined;
  /** The end of the last acknowledged record. Null if unknown. */
  readonly acknowledged?: LogOffset | null | undefined;
}

export interface LogScanPorts {
  readonly storage: Storage;
  readonly deflate: Deflate;
}

/** `list` returns the segments to read, in order. */
export async function* scanSegments(
  source: LogScanPorts,
  log: LogKey,
  list: () => Promise<readonly SegmentInfo[]>,
  { from, acknowledged = null }: LogScanOptions,
): AsyncGenerator<ScanItem, void, undefined> {
  const left = (await list()).filter((info) => info.first >= (from?.segment ?? 0));
  if (from !== undefined && from.offset > 0 && left[0]?.first !== from.segment) {
    const file = segmentPath(log, from.segment, 'tail');
    yield lost(file, 0, MISSING, from.seq, left[0]?.first ?? null);
    return;
  }
  let seq = left[0]?.first ?? 0;
  let end: LogOffset | null = { segment: seq, offset: 0 };
  for (const [index, info] of left.entries()) {
    if (info.first !== seq) yield misplaced(info, seq);
    const resumed = from !== undefined && info.first === from.segment;
    const start = resumed ? from : { segment: info.first, offset: 0, seq: info.first };
    const next = left[index + 1]?.first ?? null;
    const part = await readPart(source, log, info, start.offset);
    const items = scanPart(log, part, start, { next, begins: index === 0, acknowledged });
    let item = items.next();
    // `yield*` would wait twice for each commit.
    for (; item.done !== true; item = items.next()) yield item.value;
    end = item.value.end;
    seq = end === null && next !== null ? next : item.value.seq;
  }
  if (acknowledged !== null && end !== null && isBefore(end, acknowledged)) {
    const last = left.at(-1);
    const what = 'the file ends before the last acknowledged commit';
    yield last !== undefined && last.first === acknowledged.segment
      ? lost(last.file, end.offset, what, seq, null)
      : lost(segmentPath(log, acknowledged.segment, 'tail'), 0, MISSING, seq, null);
  }
}

/** `from` and `to`: see `LogDamage.lost`. */
function lost(
  file: Path,
  offset: number,
  what: string,
  from: number,
  to: number | null,
): LogDamage {
  return { kind: 'damage', file, offset, what, lost: { from, to } };
}

const MISSING = 'the segment is missing';

function misplaced(info: SegmentInfo, expected: number): LogDamage {
  const what =
    info.first > expected
      ? `the commits from seq ${expected} on, before this segment, are missing`
      : `the segment repeats commits from seq ${info.first} on`;
  return lost(info.file, 0, what, Math.min(expected, info.first), info.first);
}

/** A segment's stream from some offset on. */
interface Part {
  readonly file: Path;
  readonly sealed: boolean;
  readonly bytes: Uint8Array;
  /** Number of commits in the whole segment, if its header says so. */
  readonly commits: number | null;
  /** The reason why `bytes` end early, with an offset in the file. */
  readonly damage: UnsealResult['damage'];
}

async function readPart(
  source: LogScanPorts,
  log: LogKey,
  info: SegmentInfo,
  offset: number,
): Promise<Part> {
  const tail = info.sealed ? null : await readTail(source.storage, info.file, offset);
  if (tail !== null) return tail;
  // Another process has just sealed the missing tail. Offsets stay the same.
  const file = segmentPath(log, info.first, 'sealed');
  const bytes = await source.storage.read(file, 0, 2 * SEGMENT_STREAM_BYTES_MAX);
  if (bytes === null) {
    const damage = { offset: 0, what: MISSING };
    return { file, sealed: true, bytes: new Uint8Array(0), commits: null, damage };
  }
  const { stream, commits, damage } = unseal(bytes, source.deflate);
  const short = damage === null && stream.byteLength < offset;
  return {
    file,
    sealed: true,
    bytes: stream.subarray(offset),
    commits,
    damage: short ? { offset: 0, what: 'the segment lost commits' } : damage,
  };
}

async function readTail(storage: Storage, file: Path, offset: number): Promise<Part | null> {
  const bytes = await storage.read(file, offset, SEGMENT_STREAM_BYTES_MAX + 1);
  if (bytes === null) return null;
  let damage: Part['damage'] = null;
  if (offset + bytes.byteLength > SEGMENT_STREAM_BYTES_MAX) {
    damage = { offset: SEGMENT_STREAM_BYTES_MAX, what: 'the file is longer than a segment can be' };
  } else if (bytes.byteLength === 0 && offset > 0) {
    const size = await storage.size(file);
    if (size === null) return null;
    if (size < offset) damage = { offset: size, what: 'the file lost commits at its end' };
  }
  return { file, sealed: false, bytes, commits: null, damage };
}

interface Bounds {
  /** First seq of the next segment; null for the last one. */
  readonly next: number | null;
  /** True for the first segment that is read. */
  readonly begins: boolean;
  readonly acknowledged: LogOffset | null;
}

/** The position that was reached. `end` is null if damage hides the rest. */
interface Read {
  readonly seq: number;
  readonly end: LogOffset | null;
}

function* scanPart(
  log: LogKey,
  part: Part,
  start: Start,
  bounds: Bounds,
): Generator<ScanItem, Read, undefined> {
  const { segment } = start;
  let { seq } = start;
  let at = 0;
  const isEmptyTail = !part.sealed && part.bytes.byteLength === 0 && part.damage === null;
  if (start.offset === 0 && !isEmptyTail) {
    const header = readSegmentHeader(part.bytes);
    if (header === null || !isPlaceOf(header.place, log, segment)) {
      const what = header === null ? 'the header is damaged' : 'the header names another segment';
      return yield* stop(part, { segment, offset: 0 }, seq, bounds, part.bytes, what);
    }
    if (bounds.begins && header.place.prev !== null) {
      yield lost(part.file, 0, 'the segments before this one are missing', 0, segment);
    }
    yield { kind: 'segment', place: header.place, file: part.file };
    at = header.next;
  }
  for (;;) {
    const record = readRecord(part.bytes, at);
    const offset = start.offset + at;
    if (!record.ok) {
      const miscounted = part.commits !== null && segment + part.commits !== seq;
      const ended = record.why === 'end' && part.damage === null;
      if (ended && !miscounted) return { seq, end: { segment, offset } };
      const what = ended ? 'the head has a wrong count of commits' : 'a commit is damaged';
      return yield* stop(part, { segment, offset }, seq, bounds, part.bytes.subarray(at), what);
    }
    const position = { segment, offset, length: record.next - at };
    yield { kind: 'commit', seq, payload: Buffer.from(record.payload), position };
    at = record.next;
    seq += 1;
  }
}

function isPlaceOf(place: FramePosition, log: LogKey, first: number): boolean {
  return place.dev === log.dev && place.epoch === log.epoch && place.seq === first;
}

/** Decides why a part isn't readable beyond `at`. `rest` holds the bytes from there on. */
function* stop(
  part: Part,
  at: LogOffset,
  seq: number,
  { next, acknowledged }: Bounds,
  rest: Uint8Array,
  what: string,
): Generator<ScanItem, Read, undefined> {
  const last = !part.sealed && part.damage === null && next === null;
  if (last && isTorn(rest, at, acknowledged)) {
    yield { kind: 'torn', file: part.file, ...at, bytes: rest.byteLength };
    return { seq, end: at };
  }
  const to = next ?? (part.commits === null ? null : at.segment + part.commits);
  const where = part.damage ?? { offset: part.sealed ? 0 : at.offset, what };
  yield lost(part.file, where.offset, where.what, seq, to);
  return { seq, end: null };
}
