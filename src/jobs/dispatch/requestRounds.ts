/**
 * Collects the requests of workers into rounds. A large fleet sends single requests all the time, and
 * each batch of the voter costs two syncs to disk and a signature, whatever its size.
 */
import type { Clock } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';

/** The time between two rounds is a millisecond for so many workers, up to a limit. */
const WORKERS_PER_GAP_MS = 10;
const GAP_MS_MAX = 100;

export class RequestRounds {
  private lastMs = -Infinity;
  private waiting: Promise<void> | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly countWorkers: () => number,
  ) {}

  /** Resolves when a worker's requests may go to the voter. */
  async next(): Promise<void> {
    const gapMs = Math.min(Math.floor(this.countWorkers() / WORKERS_PER_GAP_MS), GAP_MS_MAX);
    const waitMs = this.lastMs + gapMs - this.clock.monotonicMs();
    if (waitMs > 0) await (this.waiting ??= sleep(this.clock, waitMs));
    this.waiting = null;
    this.lastMs = this.clock.monotonicMs();
  }
}
