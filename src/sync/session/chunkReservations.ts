/**
 * Records which exchange of this process moves which chunk, so that the others leave it out. A
 * replica has one table for downloads, and one for uploads to anchors, which pass chunks on.
 */
import type { Clock } from '../../core/ports.js';
import { backOffMs, sleep } from '../../core/retry.js';

/** Reservations end after this time without progress, so that a stalled exchange blocks no other. */
export const RESERVATION_MS = 10_000;
/** So few chunks may travel twice. That costs less than waiting for another exchange. */
export const FEW_CHUNKS = 4;
const POLL = { firstMs: 5, maxMs: 200 };

type Timers = Pick<Clock, 'monotonicMs' | 'after'>;

export class ChunkReservations {
  private readonly shares = new Set<ChunkShare>();

  constructor(private readonly clock: Timers) {}

  /** Call `end` on the result when the exchange is over. */
  join(reservationMs = RESERVATION_MS): ChunkShare {
    for (const share of this.shares) if (share.isOver) this.shares.delete(share);
    return new ChunkShare(this.clock, this.shares, reservationMs);
  }
}

/** The reservations of one exchange. */
export class ChunkShare {
  private readonly hashes = new Set<string>();
  private readonly reliedOn = new Set<ChunkShare>();
  private state: 'running' | 'succeeded' | 'failed' = 'running';
  private untilMs = -Infinity;

  constructor(
    private readonly clock: Timers,
    private readonly all: Set<ChunkShare>,
    private readonly reservationMs: number,
  ) {}

  private get isInForce(): boolean {
    return this.hashes.size > 0 && this.clock.monotonicMs() < this.untilMs;
  }

  get isOver(): boolean {
    return this.state !== 'running' && !this.isInForce;
  }

  /** True once `leaves` has returned true. */
  get hasLeftAny(): boolean {
    return this.reliedOn.size > 0;
  }

  /** An upper bound of the chunks that other exchanges have reserved. */
  get reservedByOthers(): number {
    return [...this.all].reduce((sum, one) => sum + (one === this ? 0 : one.hashes.size), 0);
  }

  /** True if this exchange should leave the chunk to another. */
  leaves(hash: string): boolean {
    for (const other of this.all) {
      if (other === this || !other.hashes.has(hash)) continue;
      if (!other.isInForce) {
        other.hashes.delete(hash);
        continue;
      }
      this.reliedOn.add(other);
      return true;
    }
    return false;
  }

  /** Reserves those of the chunks that no other exchange has. */
  reserve(hashes: Iterable<string>): void {
    if (!this.isInForce) this.hashes.clear();
    for (const hash of hashes) if (!this.leaves(hash)) this.hashes.add(hash);
    this.all.add(this);
    this.noteProgress();
  }

  release(hash: string): void {
    this.hashes.delete(hash);
  }

  releaseAll(): void {
    this.hashes.clear();
  }

  noteProgress(): void {
    this.untilMs = this.clock.monotonicMs() + this.reservationMs;
  }

  /** After a success, unreleased chunks stay reserved for a while: anchors need time to pass them on. */
  end(hasSucceeded: boolean): void {
    this.state = hasSucceeded ? 'succeeded' : 'failed';
    if (!hasSucceeded) this.hashes.clear();
  }

  /** Waits for the exchanges to which this one has left chunks. True if all have ended with success. */
  async waitForOthers(signal: AbortSignal): Promise<boolean> {
    const others = [...this.reliedOn];
    const isAtWork = (other: ChunkShare): boolean => other.state === 'running' && other.isInForce;
    for (let polls = 1; others.some(isAtWork) && !signal.aborted; polls++)
      await sleep(this.clock, backOffMs(POLL, polls, null), signal);
    return others.every(({ state }) => state === 'succeeded');
  }
}
