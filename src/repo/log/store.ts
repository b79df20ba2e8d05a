/**
 * The log store reads and writes the records of all logs. It handles segments, records and
 * positions, but not the meaning of commits. It keeps no state except caches: the index knows which
 * records are acknowledged, and callers pass that in. Reading needs no lock. Every method that
 * writes needs the writer lock.
 */
import { assert } from '../../core/errors.js';
import { damagedIndexError } from '../../core/hints/damagedIndex.js';
import { readRecord, type FramePosition } from '../../core/model/frame.js';
import { OPEN_FILES_MAX, SEALED_HEAD_BYTES_MAX, SEGMENT_BYTES_MAX } from '../../core/limits.js';
import type { Deflate, FileAppend, Path, Spool, Storage } from '../../core/ports.js';
import { AppendBuffer } from './append.js';
import { damage, RecordReader } from './records.js';
import {
  scanSegments,
  type ScanItem,
  type LogScanOptions,
  type LogScanPorts,
  type TornTail,
} from './scan.js';
import { sealTail, type SealResult } from './seal.js';
import { readSealedSegmentHeader } from './sealed.js';
import {
  logFolder,
  LOGS_FOLDER,
  parseSegmentPath,
  readSegmentHeader,
  segmentPath,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
  type LogOffset,
  type RecordPosition,
  type SegmentInfo,
  type StoredCommitStart,
} from './segment.js';
import { isTorn } from './torn.js';

const ROOM_BYTES_KEPT = 4 * 1024 * 1024;

export class LogStore {
  /**
   * Appends to other files, such as `arrivals`, that are written together with the next records.
   * Losing them in a crash does no harm.
   */
  readonly beside: FileAppend[] = [];
  /** While a clone is made from a folder, that copy's data. See `sealTail`. */
  origin: Storage | null = null;
  private records: RecordReader;
  private readonly source: LogScanPorts;
  /** Unwritten records, by the log's folder. */
  private readonly appending = new Map<Path, AppendBuffer>();
  /** Buffer for reuse: touching new memory costs more than encoding the records. */
  private room: Buffer | null = null;
  private spool: Spool | undefined;
  /** Tasks of one process share the writer lock. These two keep an append from a tail that is being sealed. */
  private sealing: Promise<unknown> | null = null;
  private tailsOpening = 0;

  constructor(
    private readonly storage: Storage,
    private readonly deflate: Deflate,
    /** Hears of each segment that a record can't be read from. */
    private readonly onDamage: (file: Path) => void = () => undefined,
  ) {
    this.records = new RecordReader(storage, deflate, onDamage);
    this.source = { storage, deflate };
  }

  async logs(): Promise<readonly LogKey[]> {
    const logs = new Map<Path, LogKey>();
    for (const file of await this.storage.list(LOGS_FOLDER)) {
      const segment = parseSegmentPath(file);
      if (segment !== null) logs.set(logFolder(segment.log), segment.log);
    }
    return [...logs.values()];
  }

  /** In order. A sealed segment takes precedence over the tail that it was made from. */
  async segments(log: LogKey): Promise<readonly SegmentInfo[]> {
    const found = new Map<number, SegmentInfo>();
    for (const file of await this.storage.list(logFolder(log))) {
      const info = parseSegmentPath(file)?.info;
      if (info !== undefined) found.set(info.first, info); // `.segz` sorts after `.seg`
    }
    return [...found.values()];
  }

  /**
   * A copy of a payload, read synchronously. Throws `damage`, which names file, offset and remedy.
   */
  payload(log: LogKey, position: RecordPosition): Uint8Array {
    const waiting =
      this.appending.size === 0 ? null : this.appending.get(logFolder(log))?.read(position);
    return waiting?.ok === true
      ? Buffer.from(waiting.payload)
      : this.records.payload(log, position);
  }

  /**
   * Payloads of several records, faster than one by one. Don't change the returned bytes. Throws
   * `damage`.
   */
  payloads(log: LogKey, positions: readonly RecordPosition[]): readonly Uint8Array[] {
    return this.appending.size === 0
      ? this.records.payloads(log, positions)
      : positions.map((position) => this.payload(log, position));
  }

  /** Some bytes of a written record, which the caller must not change. Null unless they have `checksum`. */
  part(log: LogKey, position: RecordPosition, checksum: number): Uint8Array | null {
    const bytes = this.records.whole(log, [position]);
    return bytes?.length === position.length && this.checksumOfPart(bytes) === checksum
      ? bytes
      : null;
  }

  checksumOfPart(bytes: Uint8Array): number {
    return this.storage.crc32(bytes);
  }

  /** Yields all items from a given point on. Unreadable bytes are items and never throw. */
  scan(log: LogKey, options: LogScanOptions = {}): AsyncGenerator<ScanItem, void, undefined> {
    return scanSegments(this.source, log, () => this.segments(log), options);
  }

  /**
   * Prepares a log for appending, starting with the commit at `place`. `after` is the end of its
   * last acknowledged record, or null if it has none. Bytes after that are left over from an
   * interrupted append, and are truncated. Callers must read new commits first (`scan`): an intact
   * commit beyond `after` shows that the index is damaged.
   */
  async begin(place: FramePosition, after: LogOffset | null): Promise<AppendBuffer> {
    const folder = logFolder(place);
    const open = this.appending.get(folder);
    // An empty buffer may be from before another process appended to the tail, or sealed it.
    if (open !== undefined && !open.isEmpty) return open;
    this.tailsOpening += 1;
    try {
      const end = await this.openTail(place, after);
      this.spool ??= this.storage.openSpool?.();
      const log = { dev: place.dev, epoch: place.epoch };
      const begun = new AppendBuffer(log, end, this.room, this.spool);
      this.room = null;
      this.appending.set(folder, begun);
      return begun;
    } finally {
      this.tailsOpening -= 1;
    }
  }

  get waitingBytes(): number {
    return [...this.appending.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The logs with waiting records. */
  get waiting(): readonly LogKey[] {
    const waiting = [...this.appending.values()].filter((each) => !each.isEmpty);
    return waiting.map(({ log }) => log);
  }

  get waitingSplitChanges(): readonly StoredCommitStart[] {
    return [...this.appending.values()].flatMap(({ splitChange }) => splitChange ?? []);
  }

  /**
   * Appends the waiting records of all logs and makes them durable together. Once a tail has
   * `SEGMENT_BYTES_MAX`, the next record starts a new segment. This happens only after the previous
   * segment is durable, so a crash can only tear the last one. May be called again after a failure.
   */
  async write(): Promise<void> {
    const logs = [...this.appending.values()];
    for (;;) {
      // The limit is on open files, since all stay open until they are synced.
      const round = AppendBuffer.ready(logs).slice(0, OPEN_FILES_MAX);
      if (round.length === 0) break;
      const besides = this.beside.splice(0);
      await this.storage.appendAll([...round.flatMap((log) => log.next() ?? []), ...besides]);
      for (const log of round) this.recycleBuffer(log.written());
    }
    this.appending.clear();
    this.spool?.close();
  }

  private recycleBuffer(room: Buffer | null): void {
    if (room === null || room.byteLength > ROOM_BYTES_KEPT) return;
    if (room.byteLength > (this.room?.byteLength ?? 0)) this.room = room;
  }

  /** Clears the cache, after segments were rewritten. */
  forgetRead(): void {
    this.records = new RecordReader(this.storage, this.deflate, this.onDamage);
  }

  /** Clears the cache of the tails, whose unacknowledged ends another process may have replaced. */
  forgetTails(): void {
    this.records.forgetTails();
  }

  /** Drops waiting records. */
  discard(): void {
    this.beside.length = 0;
    this.appending.clear();
    this.spool?.close();
  }

  /** Cuts the tail to its acknowledged end and returns the position for the next record. */
  private async openTail(place: FramePosition, after: LogOffset | null): Promise<LogOffset> {
    if (this.sealing !== null) await this.sealing;
    if (after !== null) {
      const sealed = segmentPath(place, after.segment, 'sealed');
      if ((await this.storage.size(sealed)) !== null) {
        await this.checkContinues(sealed, after.segment, place.seq);
      } else {
        await this.cutToEnd(place, after);
        if (after.offset < SEGMENT_BYTES_MAX) return after;
      }
    }
    // The index lacks a whole segment, whose sealed form would hide a new tail of the same name.
    if ((await this.storage.size(segmentPath(place, place.seq, 'sealed'))) !== null)
      throw damagedIndexError();
    const fresh = { segment: place.seq, offset: 0 };
    const size = await this.storage.size(segmentPath(place, place.seq, 'tail'));
    if (size !== null && size > 0) await this.cutRest(place, fresh, after);
    return fresh;
  }

  private async checkContinues(sealed: Path, first: number, seq: number): Promise<void> {
    const start = await this.storage.read(sealed, 0, SEALED_HEAD_BYTES_MAX);
    const head = start === null ? null : readSealedSegmentHeader(start);
    if (head === null) throw damage(sealed, 0, 'the head of the sealed segment is damaged');
    if (first + head.commits > seq) throw damagedIndexError();
    assert(
      first + head.commits === seq,
      () => `the next seq of this log is ${first + head.commits}, but the append begins at ${seq}`,
    );
  }

  private async cutToEnd(log: LogKey, end: LogOffset): Promise<void> {
    const tail = segmentPath(log, end.segment, 'tail');
    const size = await this.storage.size(tail);
    if (size === null) throw damage(tail, 0, 'the segment is missing');
    if (size < end.offset) {
      throw damage(tail, size, 'the file ends before the last acknowledged commit');
    }
    if (size > end.offset) await this.cutRest(log, end, end);
  }

  /** Cuts the bytes after `end` if they are torn. Throws `damage` if they aren't. */
  private async cutRest(log: LogKey, end: LogOffset, known: LogOffset | null): Promise<void> {
    const file = segmentPath(log, end.segment, 'tail');
    const stream =
      (await this.storage.read(file, end.offset, SEGMENT_STREAM_BYTES_MAX + 1)) ?? NONE;
    const first = end.offset === 0 ? (readSegmentHeader(stream)?.next ?? 0) : 0;
    // The log has an intact commit that the index lacks.
    if (readRecord(stream, first).ok) throw damagedIndexError();
    const rest = stream.subarray(first);
    const at = { segment: end.segment, offset: end.offset + first };
    if (rest.byteLength > 0 && !isTorn(rest, at, known)) {
      throw damage(file, at.offset, 'a commit is damaged');
    }
    await this.storage.truncate(file, end.offset);
    this.records.forget(log, end.segment);
  }

  /** Cuts the torn end of a log's last segment, if there is one. `scan` decides what is torn. */
  async cutTorn(log: LogKey, acknowledged: LogOffset | null): Promise<TornTail | null> {
    const last = async (): Promise<readonly SegmentInfo[]> => (await this.segments(log)).slice(-1);
    for await (const item of scanSegments(this.source, log, last, { acknowledged })) {
      if (item.kind !== 'torn') continue;
      await this.storage.truncate(item.file, item.offset);
      this.records.forget(log, item.segment);
      return item;
    }
    return null;
  }

  /** Removes a record that was never acknowledged, and all after it. A crash leaves no gap. */
  async cutFrom(start: StoredCommitStart): Promise<void> {
    for (const { first, file } of (await this.segments(start)).toReversed()) {
      if (first >= start.seq) await this.storage.remove(file);
      else if (first === start.segment) await this.storage.truncate(file, start.offset);
    }
    this.forgetTails();
  }

  /**
   * Makes a log durable. A killed writer may have left whole commits that it never synced. They
   * must be durable before anything builds on them or a peer sees them.
   */
  async sync(log: LogKey): Promise<void> {
    const last = (await this.segments(log)).at(-1);
    if (last?.sealed === false) await this.storage.append(last.file, NONE);
  }

  /**
   * Seals the tails of at least `bytesMin` bytes. New records go into a new tail. With `end`, the end
   * of the last acknowledged record, it leaves a tail that must first be cut, healed or indexed.
   */
  async seal(
    log: LogKey,
    bytesMin: number = SEGMENT_BYTES_MAX,
    end?: LogOffset,
  ): Promise<readonly SealResult[]> {
    const sealed: SealResult[] = [];
    for (const file of await this.storage.list(logFolder(log))) {
      const info = parseSegmentPath(file)?.info;
      if (info === undefined || info.sealed) continue;
      const size = (await this.storage.size(file)) ?? 0;
      const isSettled =
        end === undefined ||
        info.first < end.segment ||
        (info.first === end.segment && size === end.offset);
      if (size < bytesMin || !isSettled || this.isBusy(log)) continue;
      const sealing = sealTail(this.storage, this.deflate, log, info.first, this.origin);
      this.sealing = Promise.allSettled([sealing]);
      const result = await sealing.finally(() => (this.sealing = null));
      if (result !== null) sealed.push(result);
      this.records.forget(log, info.first);
    }
    return sealed;
  }

  private isBusy(log: LogKey): boolean {
    return this.sealing !== null || this.tailsOpening > 0 || this.appending.has(logFolder(log));
  }
}

const NONE = new Uint8Array(0);
