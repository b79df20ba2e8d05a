/** The clock of the machines in `machine.ts`: real time, which a test can shift or stop. */
import type { Clock } from '../../src/core/ports.js';
import { nodeClock } from '../../src/node/clock.js';

export class AdjustableClock implements Clock {
  /** How far the wall clock is ahead of real time. */
  aheadMs = 0;
  /** If set, the wall clock stands still at this time, plus `aheadMs`. */
  stoppedAtMs: number | null = null;
  #monotonicStoppedAtMs: number | null = null;

  readonly after = nodeClock.after;

  wallMs(): number {
    return (this.stoppedAtMs ?? nodeClock.wallMs()) + this.aheadMs;
  }

  monotonicMs(): number {
    return this.#monotonicStoppedAtMs ?? nodeClock.monotonicMs();
  }

  /** Runs `work` while the wall clock is ahead by `ms` more. */
  async whileAhead<T>(ms: number, work: () => Promise<T>): Promise<T> {
    this.aheadMs += ms;
    return work().finally(() => (this.aheadMs -= ms));
  }

  /** Runs `work` while no time passes, so that a short lease outlasts it on a busy machine, too. */
  async whileStopped<T>(work: () => Promise<T>): Promise<T> {
    [this.stoppedAtMs, this.#monotonicStoppedAtMs] = [nodeClock.wallMs(), nodeClock.monotonicMs()];
    return work().finally(() => (this.stoppedAtMs = this.#monotonicStoppedAtMs = null));
  }
}

const clocks = new Map<string, AdjustableClock>();

/** All machines in one temporary folder share a clock, so no test can shift another test's time. */
export function sharedClock({ root }: { readonly root: string }): AdjustableClock {
  const clock = clocks.get(root) ?? new AdjustableClock();
  clocks.set(root, clock);
  return clock;
}
