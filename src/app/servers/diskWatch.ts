/** Notices that an anchor's disk is full, and logs when that begins and ends. */
import { orNull } from '../../core/errors.js';
import type { Clock } from '../../core/ports.js';
import { freeDiskBytes, ROOM_BYTES_MIN, withFileErrors } from '../../node/disk/faults.js';
import { toWnError } from '../workspace/failure.js';
import type { ServerLog } from './log.js';
import { isRefusedForRoom } from '../../core/model/room.js';

/** How long a failed write counts. An anchor that isn't ready may get no other write to try. */
const FAILED_WRITE_MS = 60_000;

export class DiskWatch {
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
    if (error === null || toWnError(error).code !== 'disk_full') return;
    // The anchor has refused the write itself, and knows how much room there is.
    if (isRefusedForRoom(error)) return void this.check();
    const untilMs = this.clock.monotonicMs() + FAILED_WRITE_MS;
    this.failedWrite = { untilMs, freeBytes: this.freeBytes() };
    this.check();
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
      const next =
        'free some space, and the anchor goes on by itself; to see what takes it: wn anchor list --root DIR';
      this.log.error('disk_full', { root, freeBytes, why, next });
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
