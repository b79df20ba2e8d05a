/** Token buckets: callers that exceed the rate have to wait. */
import type { Clock } from '../core/ports.js';
import { sleep } from '../core/retry.js';

export interface Rate {
  readonly perSecond: number;
  /** Amount available at once after a pause. */
  readonly burst: number;
}

/** Limits a process's traffic. Each function resolves when so many more bytes may pass. */
export interface Bandwidth {
  readonly sending: (bytes: number) => Promise<void>;
  readonly receiving: (bytes: number) => Promise<void>;
}

export class TokenBucket {
  private tokens: number;
  private atMs: number;

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs' | 'after'>,
    private rate: Rate,
  ) {
    this.tokens = rate.burst;
    this.atMs = clock.monotonicMs();
  }

  /** Changes the rate from now on. */
  change(rate: Rate): void {
    this.refill();
    this.rate = rate;
    this.tokens = Math.min(this.tokens, rate.burst);
  }

  get isFull(): boolean {
    this.refill();
    return this.tokens >= this.rate.burst;
  }

  /** Takes `amount` if available, else returns false. */
  tryTake(amount: number): boolean {
    this.refill();
    if (this.tokens < amount) return false;
    this.tokens -= amount;
    return true;
  }

  /**
   * Takes `amount` even if the balance goes negative, then waits until it has refilled to zero. So
   * an amount above the burst size is delayed, not refused.
   */
  async take(amount: number): Promise<void> {
    this.charge(amount);
    if (this.tokens >= 0) return;
    const waitMs = (-this.tokens / this.rate.perSecond) * 1000;
    await sleep(this.clock, waitMs);
  }

  /** Like `take`, but leaves the waiting to later callers. */
  charge(amount: number): void {
    this.refill();
    this.tokens -= amount;
  }

  private refill(): void {
    const nowMs = this.clock.monotonicMs();
    const gained = ((nowMs - this.atMs) / 1000) * this.rate.perSecond;
    this.tokens = Math.min(this.rate.burst, this.tokens + gained);
    this.atMs = nowMs;
  }
}
