/**
 * Notices that an anchor's disk hangs while its process still runs. Such an anchor would keep its
 * callers waiting, so it first falls silent and then hangs up, and they turn to another anchor.
 */
import { Listeners } from '../../core/listeners.js';
import type { Clock } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import type { ServerLog } from './log.js';

/** Time is counted in checks, so that a process which was stopped or busy doesn't blame its disk. */
const CHECK_MS = 250;
const STALLED_MS = 500;
const HUNG_MS = 10_000;
/** The callers of an only anchor have nowhere else to go, and a slow disk is better than none. */
const ONLY_ANCHOR_HUNG_MS = 60_000;

export class StallWatch {
  isHung = false;
  /** The unfinished writes, oldest first. */
  private readonly writes = new Set<{ readonly sinceMs: number }>();
  private readonly listeners = new Listeners();
  private countedMs = 0;
  private isChecking = false;

  constructor(
    private readonly clock: Pick<Clock, 'after'>,
    private readonly log: ServerLog,
    private readonly hasOtherAnchors: () => boolean,
  ) {}

  /** True while callers should get no sign of life. */
  get isStalled(): boolean {
    return this.waitedMs >= STALLED_MS && this.hasOtherAnchors();
  }

  async watch<T>(writing: Promise<T>): Promise<T> {
    const write = { sinceMs: this.countedMs };
    this.writes.add(write);
    this.checkLater();
    try {
      return await writing;
    } finally {
      this.writes.delete(write);
    }
  }

  /** Waits while the disk is stalled. Resolves false if it hangs. */
  async answers(): Promise<boolean> {
    while (this.isStalled && !this.isHung) await sleep(this.clock, CHECK_MS / 5);
    return !this.isHung;
  }

  /** Returns a function that stops the calls of `listener`. */
  readonly onHang = this.listeners.add;

  private get waitedMs(): number {
    const [oldest] = this.writes;
    return oldest === undefined ? 0 : this.countedMs - oldest.sinceMs;
  }

  private checkLater(): void {
    if (this.isChecking) return;
    this.isChecking = true;
    this.clock.after(CHECK_MS, () => {
      this.isChecking = false;
      this.countedMs += CHECK_MS;
      if (this.writes.size > 0) this.checkLater();
      this.check();
    });
  }

  private check(): void {
    const { waitedMs, log } = this;
    const isHung = waitedMs >= (this.isStalled ? HUNG_MS : ONLY_ANCHOR_HUNG_MS);
    if (isHung === this.isHung) return;
    this.isHung = isHung;
    if (!isHung) return log.info('disk_answers');
    log.error('disk_hangs', {
      why: `a write has waited for ${Math.floor(waitedMs / 1000)} s; nothing that was acknowledged is lost`,
      next: 'check the disk; the anchor refuses all callers, and goes on by itself once the disk answers',
    });
    this.listeners.notify();
  }
}
