/**
 * Settles the arrivals of a live workspace in the background, tries again after a failure, and has
 * the open sessions report how it went.
 */
import type { BackgroundTask, BackgroundWork } from '../../core/backgroundTask.js';
import { backOffMs, type BackOff } from '../../core/retry.js';
import type { SharedReplica } from '../../sync/shared.js';
import { deliveryFingerprint } from '../delivery/ownReport.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { FileUpdater } from '../workspace/fileUpdater.js';
import { printFailure, type Arrivals } from '../workspace/arrivals.js';
import type { Repository } from '../workspace/repository.js';

/** Commits that follow each other this closely share one run of the hook. */
const GATHER_MS = 100;
/** Without arrivals, damage behind a published link is repaired this often, and old folders go. */
const INSPECT_MS = 60_000;
const RETRY: BackOff = { firstMs: 5_000, maxMs: 300_000 };

interface LiveParts {
  readonly context: Context;
  readonly repository: Repository;
  readonly shared: SharedReplica;
  readonly files: FileUpdater;
}

export class LiveArrivals {
  private readonly arrivals: Arrivals;
  private readonly task: BackgroundTask;
  private readonly stopListening: () => void;
  private failures = 0;
  private retryAtMs = -Infinity;
  private lastFailure: string | undefined;
  private lastDelivery = '';

  constructor(
    private readonly live: LiveParts,
    addTask: (work: BackgroundWork) => BackgroundTask,
  ) {
    this.arrivals = live.repository.arrivals;
    this.task = addTask(() => this.run());
    this.stopListening = live.shared.listen(() => this.schedule());
    this.arrivals.onNoted = () => this.schedule();
    // An earlier process may have been killed before its hook had succeeded.
    this.schedule();
  }

  /** Does now what is due, and waits for it. */
  async drain(): Promise<void> {
    this.schedule();
    await this.task.drain();
  }

  /** Call this after an update of the files. Sessions look for a changed report only when notified. */
  announceDelivery(): void {
    const delivery = deliveryFingerprint(this.live.repository);
    if (delivery !== this.lastDelivery) this.live.shared.announce();
    this.lastDelivery = delivery;
  }

  /** The repository settles what is noted from now on, at the latest when it closes. */
  close(): void {
    this.stopListening();
    this.arrivals.onNoted = null;
  }

  private schedule(): void {
    if (this.arrivals.isWanted) this.task.schedule(GATHER_MS);
  }

  private async run(): Promise<number | undefined> {
    const { arrivals } = this;
    const { context, shared, files } = this.live;
    const retries = context.clock.monotonicMs() >= this.retryAtMs;
    await files.drain();
    const failure = await arrivals
      .settle({ exclusive: (work) => shared.write(work), retries })
      .catch(rethrowIfBug);
    await shared.read(() => this.announceDelivery());
    if (failure !== null && failure.message !== this.lastFailure)
      await printFailure(context, failure);
    if (failure === null && !arrivals.isDue) {
      [this.failures, this.retryAtMs, this.lastFailure] = [0, -Infinity, undefined];
      return arrivals.isPublishing ? INSPECT_MS : undefined;
    }
    this.lastFailure = failure?.message ?? this.lastFailure;
    if (retries)
      this.retryAtMs = context.clock.monotonicMs() + backOffMs(RETRY, ++this.failures, null);
    return Math.max(GATHER_MS, this.retryAtMs - context.clock.monotonicMs());
  }
}
