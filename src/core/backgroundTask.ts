/**
 * Work that runs in the background when it is asked for, or at intervals, and never twice at once.
 */
import type { Clock } from './ports.js';

/**
 * The function that a task runs. It returns the delay until its next run in milliseconds, or
 * nothing to run again only after a call of `schedule`.
 */
export type BackgroundWork = () => Promise<number | void>;

export class BackgroundTask {
  /** The monotonic time of the next run. */
  private dueMs = Infinity;
  private cancelTimer: () => void = () => undefined;
  private running: Promise<void> | null = null;
  private isStopped = false;

  constructor(
    private readonly clock: Clock,
    private readonly work: BackgroundWork,
    /** Receives what `work` throws. The task then waits for `schedule`. */
    private readonly onError: (error: unknown) => void,
  ) {}

  /**
   * Asks for a run after `delayMs` at the latest. Requests before a run begins share that run. A
   * request during a run causes another, because the work may have read its input already.
   */
  schedule(delayMs = 0): void {
    const dueMs = this.clock.monotonicMs() + delayMs;
    if (this.isStopped || dueMs >= this.dueMs) return;
    this.dueMs = dueMs;
    if (this.running === null) this.setTimer();
  }

  /** Drops the scheduled run, and waits for the current one. */
  async cancel(): Promise<void> {
    await this.idle();
    this.dueMs = Infinity;
    this.cancelTimer();
  }

  /** Waits for the current run, if there is one. */
  async idle(): Promise<void> {
    await this.running;
  }

  /** Waits for the current run, and then for the scheduled one, which begins without its delay. */
  async drain(): Promise<void> {
    await this.running;
    if (this.running === null && this.dueMs < Infinity) this.begin();
    await this.running;
  }

  /** Waits for the current run. No other run follows. */
  stop(): Promise<void> {
    this.isStopped = true;
    this.dueMs = Infinity;
    this.cancelTimer();
    return this.idle();
  }

  private setTimer(): void {
    this.cancelTimer();
    if (this.dueMs === Infinity) return;
    const delayMs = Math.max(0, this.dueMs - this.clock.monotonicMs());
    this.cancelTimer = this.clock.after(delayMs, () => this.begin());
  }

  private begin(): void {
    this.cancelTimer();
    this.dueMs = Infinity;
    // `work` begins once `running` is set, so that a `schedule` within it can't start a second run.
    this.running = Promise.resolve()
      .then(this.work)
      .then((pauseMs) => this.schedule(pauseMs ?? Infinity), this.onError)
      .finally(() => {
        this.running = null;
        this.setTimer();
      });
  }
}
