/**
 * Measures how long a peer has been silent. A process that computes, or was stopped, runs its timers
 * before it reads what has arrived meanwhile. So time in which this process didn't listen doesn't count.
 */
import type { Clock } from './ports.js';

const CHECKS_PER_LIMIT = 4;
/** A check that is this late shows that the process didn't listen. */
const LATE_MS = 250;

export class SilenceTimer {
  private sinceMs = 0;
  private seenActivity = 0;
  private cancel = (): void => undefined;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs' | 'after'>,
    private readonly limitMs: number,
    private readonly onSilence: () => void,
    /** Each change of this number is a sign of life. */
    private readonly activity: () => number = () => 0,
  ) {
    this.reset();
    this.wait();
  }

  /** Call this at a sign of life. */
  reset(): void {
    this.sinceMs = this.clock.monotonicMs();
    this.seenActivity = this.activity();
  }

  stop(): void {
    this.cancel();
  }

  private wait(): void {
    const { clock, limitMs } = this;
    const startMs = clock.monotonicMs();
    const stepMs = Math.min(limitMs / CHECKS_PER_LIMIT, this.sinceMs + limitMs - startMs);
    this.cancel = clock.after(Math.max(1, Math.ceil(stepMs)), () => {
      const nowMs = clock.monotonicMs();
      const tookMs = nowMs - startMs;
      if (this.activity() !== this.seenActivity) this.reset();
      else if (tookMs > stepMs + LATE_MS) this.sinceMs = Math.min(nowMs, this.sinceMs + tookMs);
      if (nowMs - this.sinceMs < limitMs) this.wait();
      else this.onSilence();
    });
  }
}
