/**
 * Virtual time. All timers share one timeline. Simulated machines have their own wall clocks, which
 * may be wrong and may jump; monotonic time is shared. All promises that can continue do so between
 * two timers (`settle`). So a run depends only on the order of the timers.
 */
import type { Clock } from '../../src/core/ports.js';

/** Lets all promises finish that don't wait for a timer. */
export function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** Like `settle`, and waits for reads and writes that are still in Node's thread pool. */
export async function untilDiskIsIdle(): Promise<void> {
  do await settle();
  while (process.getActiveResourcesInfo().some((name) => /^(FSReq|CloseReq)/.test(name)));
}

/** A run with more timers is considered an endless loop. */
const TIMERS_MAX = 1_000_000;

interface Timer {
  readonly dueMs: number;
  /** Null once cancelled. */
  run: (() => void) | null;
}

class Timeline {
  nowMs = 0;
  /** Called after each timer and everything that resulted from it. */
  look: () => void = () => undefined;
  /** Latest first. Of two timers with the same time, the one that was set first is nearer the end. */
  readonly #timers: Timer[] = [];

  add(delayMs: number, run: () => void): () => void {
    // A remainder such as 1e-12 ms would vanish in the sum, and its caller would wait for it for ever.
    const dueMs = this.nowMs + (delayMs > 0 ? Math.max(delayMs, 1e-3) : 0);
    const timer: Timer = { dueMs, run };
    let [low, high] = [0, this.#timers.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#timers[middle]?.dueMs ?? 0) > timer.dueMs) low = middle + 1;
      else high = middle;
    }
    this.#timers.splice(low, 0, timer);
    return () => {
      timer.run = null;
    };
  }

  /** Returns the time of the next timer; undefined if none is set. */
  nextMs(): number | undefined {
    while (this.#timers.at(-1)?.run === null) this.#timers.pop();
    return this.#timers.at(-1)?.dueMs;
  }

  step(): void {
    const timer = this.#timers.pop();
    if (timer === undefined) return;
    this.nowMs = Math.max(this.nowMs, timer.dueMs);
    timer.run?.();
  }
}

export interface SimClockOptions {
  /** Initial time of the wall clock. */
  readonly startMs?: number;
  /** Waits until all work is done that needs no timer. */
  readonly settle?: () => Promise<void>;
}

const START_MS = Date.UTC(2026, 0, 1);

export class SimClock implements Clock {
  readonly #timeline: Timeline;
  readonly #settle: () => Promise<void>;
  #wallAheadMs: number;

  constructor(options: SimClockOptions = {}, timeline = new Timeline()) {
    this.#timeline = timeline;
    this.#settle = options.settle ?? settle;
    this.#wallAheadMs = options.startMs ?? START_MS;
  }

  wallMs(): number {
    return Math.floor(this.#timeline.nowMs + this.#wallAheadMs);
  }

  monotonicMs(): number {
    return this.#timeline.nowMs;
  }

  after(delayMs: number, run: () => void): () => void {
    return this.#timeline.add(delayMs, run);
  }

  /** Returns the clock of another machine on the same timeline. Its wall clock is ahead by `aheadMs`. */
  machine(aheadMs = 0): SimClock {
    return new SimClock(
      { startMs: this.#wallAheadMs + aheadMs, settle: this.#settle },
      this.#timeline,
    );
  }

  /** Moves this machine's wall clock. Timers aren't affected. */
  jump(byMs: number): void {
    this.#wallAheadMs += byMs;
  }

  /** Resolves after `delayMs` of virtual time. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.after(delayMs, resolve));
  }

  /** Calls `look` after each timer and everything that resulted from it. */
  watch(look: () => void): void {
    this.#timeline.look = look;
  }

  /** Advances the time by `ms` and runs everything due. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#timeline.nowMs + ms;
    await this.#run(() => (this.#timeline.nextMs() ?? Infinity) <= endMs);
    this.#timeline.nowMs = endMs;
  }

  /** Advances the time until `done` returns true. Throws after `limitMs`, or if no timer is left. */
  async runUntil(done: () => boolean, limitMs = 3_600_000): Promise<void> {
    const endMs = this.#timeline.nowMs + limitMs;
    await this.#run(() => !done() && (this.#timeline.nextMs() ?? Infinity) <= endMs);
    if (!done()) throw new Error(`not done by ${endMs} ms of virtual time`);
  }

  /** Advances the time until no timer is set. */
  async runUntilIdle(): Promise<void> {
    await this.#run(() => this.#timeline.nextMs() !== undefined);
  }

  async #run(more: () => boolean): Promise<void> {
    await this.#settle();
    for (let count = 0; more(); count++) {
      if (count >= TIMERS_MAX) throw new Error(`still busy after ${TIMERS_MAX} timers`);
      this.#timeline.step();
      await this.#settle();
      this.#timeline.look();
    }
  }
}
