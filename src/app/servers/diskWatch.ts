/** Notices that an anchor can't store. Logs when its disk becomes full, and when it has room again. */
import { accessSync, constants } from 'node:fs';
import { isOutOfDescriptors, orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { printText, say } from '../../core/phrase.js';
import type { Clock } from '../../core/ports.js';
import { FsyncError } from '../../node/disk/durable.js';
import { errnoOf, withFileErrors } from '../../node/disk/faults.js';
import { freeDiskBytes, ROOM_BYTES_MIN } from '../../node/disk/room.js';
import { toWnError } from '../workspace/failure.js';
import type { ServerLog } from './log.js';
import { isRefusedForRoom } from '../../core/model/room.js';

/** How long a failed write counts. An anchor that isn't ready may get no other write to try. */
const FAILED_WRITE_MS = 60_000;
const NO_DESCRIPTORS_MS = 10_000;
const NO_WRITES = new Set(['EROFS', 'EACCES', 'EPERM']);

export type StoreFault =
  | 'the disk has failed'
  | 'the disk takes no writes'
  | 'too many files are open';

export class DiskWatch {
  /** Each fault that a write has met, and until when it counts. */
  private readonly faults = new Map<StoreFault, number>();
  private wasFull = false;
  private failedWrite: { readonly untilMs: number; readonly freeBytes: number } | null = null;

  constructor(
    private readonly root: string,
    private readonly clock: Clock,
    private readonly log: ServerLog,
    private readonly measure = freeDiskBytes,
    /** With less, the anchor takes no files, not even small ones. */
    private readonly freeBytesMin = () => ROOM_BYTES_MIN,
  ) {}

  /** A write can fail although the disk reports room: under a quota, or if the write was large. */
  noteError(error: unknown): void {
    if (isOutOfDescriptors(error)) this.note('too many files are open', NO_DESCRIPTORS_MS);
    if (error === null || toWnError(error).code !== 'disk_full') return;
    // The anchor has refused the write itself, and knows how much room there is.
    if (isRefusedForRoom(error)) return void this.check();
    const untilMs = this.clock.monotonicMs() + FAILED_WRITE_MS;
    this.failedWrite = { untilMs, freeBytes: this.freeBytes() };
    this.check();
  }

  /** Call this for errors of the anchor's own writes, and for those that stop a voter. */
  noteWriteError(error: unknown): void {
    this.noteError(error);
    const cause = error instanceof WnError ? error.cause : error;
    const errno = errnoOf(cause) ?? '';
    // After a failed fsync, that workspace takes no more writes in this process.
    if (cause instanceof FsyncError) this.note('the disk has failed', Infinity);
    else if (errno === 'EIO') this.note('the disk has failed', FAILED_WRITE_MS);
    else if (NO_WRITES.has(errno)) this.note('the disk takes no writes', FAILED_WRITE_MS);
  }

  private note(fault: StoreFault, forMs: number): void {
    const untilMs = this.clock.monotonicMs() + forMs;
    this.faults.set(fault, Math.max(untilMs, this.faults.get(fault) ?? 0));
  }

  get hasFailed(): boolean {
    return this.clock.monotonicMs() < (this.faults.get('the disk has failed') ?? -Infinity);
  }

  /** Why the anchor can't store although it may have room. Null if nothing says so. */
  get fault(): StoreFault | null {
    for (const [fault, untilMs] of this.faults)
      if (this.clock.monotonicMs() < untilMs) return fault;
    try {
      accessSync(this.root, constants.W_OK);
      return null;
    } catch (error) {
      return NO_WRITES.has(errnoOf(error) ?? '') ? 'the disk takes no writes' : null;
    }
  }

  /** Returns true if the disk is full. */
  check(): boolean {
    const { root, failedWrite } = this;
    const freeBytes = this.freeBytes();
    const hasFailed = failedWrite !== null && this.clock.monotonicMs() < failedWrite.untilMs;
    const afterFailure = ROOM_BYTES_MIN + (hasFailed ? failedWrite.freeBytes : 0);
    const isFull = freeBytes < Math.max(afterFailure, this.freeBytesMin());
    if (isFull && !this.wasFull) {
      const why = 'the disk is full; nothing that was acknowledged is lost';
      const next = say`free some space, and the anchor goes on by itself; to see what takes it: ${wn('anchor list', { root: 'DIR' })}`;
      this.log.error('disk_full', { root, freeBytes, why, next: printText(next) });
    }
    if (this.wasFull && !isFull) this.log.info('disk_has_room', { root, freeBytes });
    this.wasFull = isFull;
    return isFull;
  }

  /** A folder that can't be examined isn't full. The sessions report what is wrong with it. */
  private freeBytes(): number {
    return orNull(() => withFileErrors(this.root, () => this.measure(this.root))) ?? Infinity;
  }
}
