/**
 * Records waiting to be appended to one log. Each gets its position immediately, so it can be
 * indexed and read before it is on disk. Full segments wait in a spool, so that a large change
 * isn't in memory at once.
 */
import { assert } from '../../core/errors.js';
import {
  readRecord,
  RECORD_HEAD_BYTES,
  writeRecord,
  type FramePosition,
  type ReadRecordResult,
} from '../../core/model/frame.js';
import type { DeviceId } from '../../core/model/ids.js';
import { FRAME_BYTES_MAX, SEGMENT_BYTES_MAX } from '../../core/limits.js';
import type { FileAppend, Spool } from '../../core/ports.js';
import {
  encodeSegmentHeader,
  segmentPath,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
  type LogOffset,
  type RecordPosition,
  type StoredCommitStart,
} from './segment.js';

/** Data for one segment: `used` bytes that go to offset `start`, in a growing buffer. */
interface Part {
  readonly segment: number;
  readonly start: number;
  room: Buffer;
  used: number;
  /** The offset in the spool, once the bytes have left `room`. */
  spooledAt?: number;
}

/** Ordinary changes and runs from peers cross the end of one segment at most. */
const PARTS_IN_MEMORY = 2;
const ROOM_BYTES = 1024;
/** From this size on, a buffer grows to a whole segment at once. Its unused pages take no memory. */
const LARGE_ROOM_BYTES = 512 * 1024;
const SEGMENT_ROOM_BYTES = SEGMENT_BYTES_MAX + LARGE_ROOM_BYTES;

export class AppendBuffer {
  /** The first record that must not stay without those after it (`splitChange.ts`). */
  splitChange: StoredCommitStart | null = null;
  /** In order. Only the last one grows. */
  private readonly parts: Part[] = [];
  /** Takes each spooled segment in turn. New buffers would pile up before the next collection. */
  private unspooled = new ArrayBuffer(0);
  /** True if the log has an acknowledged record. */
  private readonly isFolderDurable: boolean;
  /** The seq of the first record that was added. */
  private firstSeq = Infinity;

  /**
   * `end` is the position of the first record; offset 0 starts a new segment. `room` is a buffer
   * that may be reused.
   */
  constructor(
    readonly log: LogKey,
    private end: LogOffset,
    private room: Buffer | null = null,
    private readonly spool?: Spool,
  ) {
    this.isFolderDurable = end.offset > 0;
  }

  /**
   * The buffers that have records which may be written now. A new log can continue another log of its
   * device, so it waits for that device's earlier records. If a crash kept only the new log, it would
   * begin in the middle, which counts as damage.
   */
  static ready(buffers: readonly AppendBuffer[]): readonly AppendBuffer[] {
    const waiting = buffers.filter((each) => !each.isEmpty);
    const earliest = new Map<DeviceId, number>();
    for (const { log, firstSeq } of waiting)
      earliest.set(log.dev, Math.min(firstSeq, earliest.get(log.dev) ?? Infinity));
    return waiting.filter(
      (each) => each.isFolderDurable || each.firstSeq === earliest.get(each.log.dev),
    );
  }

  /** Appends a record. `place` goes into the header if the record starts a new segment. */
  add(payload: Uint8Array, place: FramePosition): RecordPosition {
    const inBounds = payload.byteLength > 0 && payload.byteLength <= FRAME_BYTES_MAX;
    assert(inBounds, () => `a commit of ${payload.byteLength} bytes doesn’t fit a record`);
    this.firstSeq = Math.min(this.firstSeq, place.seq);
    if (this.end.offset >= SEGMENT_BYTES_MAX) this.end = { segment: place.seq, offset: 0 };
    if (this.end.offset === 0) {
      const header = encodeSegmentHeader(place);
      const { room, at } = this.take(header.byteLength);
      room.set(header, at);
    }
    const { segment, offset } = this.end;
    const length = RECORD_HEAD_BYTES + payload.byteLength;
    const { room, at } = this.take(length);
    writeRecord(payload, room, at);
    return { segment, offset, length };
  }

  /** Reserves this many bytes at the end. */
  private take(bytes: number): { readonly room: Buffer; readonly at: number } {
    const { segment, offset } = this.end;
    let part = this.parts.at(-1);
    if (part?.segment !== segment) {
      if (part !== undefined && this.spool !== undefined && this.parts.length >= PARTS_IN_MEMORY) {
        part.spooledAt = this.spool.add(part.room.subarray(0, part.used));
        [this.room, part.room] = [part.room, Buffer.alloc(0)];
      }
      const room = this.room ?? Buffer.allocUnsafeSlow(ROOM_BYTES);
      this.room = null;
      part = { segment, start: offset, room, used: 0 };
      this.parts.push(part);
    }
    const at = part.used;
    part.used += bytes;
    if (part.used > part.room.byteLength) {
      const wanted = part.used > LARGE_ROOM_BYTES ? SEGMENT_ROOM_BYTES : 2 * part.room.byteLength;
      const grown = Buffer.allocUnsafeSlow(Math.max(part.used, wanted));
      part.room.copy(grown, 0, 0, at);
      part.room = grown;
    }
    this.end = { segment, offset: offset + bytes };
    return { room: part.room, at };
  }

  /** Reads a waiting record. Null if the position was already on disk. */
  read({ segment, offset, length }: RecordPosition): ReadRecordResult | null {
    const part = this.parts.find((each) => each.segment === segment && each.start <= offset);
    return part === undefined
      ? null
      : readRecord(this.bytesOf(part, offset - part.start, length), 0);
  }

  private bytesOf({ room, spooledAt }: Part, at: number, length: number): Uint8Array {
    const spooled = spooledAt === undefined ? undefined : this.spool?.read(spooledAt + at, length);
    return spooled ?? room.subarray(at, at + length);
  }

  get bytes(): number {
    return this.parts.reduce((sum, { used }) => sum + used, 0);
  }

  get isEmpty(): boolean {
    return this.parts.length === 0;
  }

  /** The oldest data that isn't written yet, valid until the next call. Null if everything is written. */
  next(): FileAppend | null {
    const part = this.parts[0];
    if (part === undefined) return null;
    const { log, isFolderDurable } = this;
    const file = { path: segmentPath(log, part.segment, 'tail'), isFolderDurable };
    if (part.spooledAt === undefined) return { ...file, bytes: part.room.subarray(0, part.used) };
    if (this.unspooled.byteLength < part.used)
      this.unspooled = new ArrayBuffer(SEGMENT_STREAM_BYTES_MAX);
    return { ...file, bytes: this.spool!.read(part.spooledAt, part.used, this.unspooled) };
  }

  /** Call this once the data from `next` is on disk. Returns its buffer for reuse. */
  written(): Buffer | null {
    return this.parts.shift()?.room ?? null;
  }
}
