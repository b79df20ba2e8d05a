/**
 * Lets a process with many concurrent callers, such as a worker, make one call to the group at a
 * time. A repository can run only one temporary voter, and the pool keeps only one connection.
 * Requests that arrive during a call are submitted together afterwards. These requests share an
 * fsync and a certificate, so a batch costs little more than a single request.
 *
 * `workerClient.ts` only signs a worker's transactions together. Its renewals, the board's claims and
 * the requests of the board's guests all meet here.
 */
import {
  DeciderWrapper,
  type Decider,
  type RefreshOptions,
  type SubmitOptions,
} from '../../consensus/driver/decider.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { semaphore } from '../../core/pool.js';
import type { Clock } from '../../core/ports.js';
import { isRetryable, sleep } from '../../core/retry.js';

interface Submission {
  readonly requests: readonly SignedRequest[];
  readonly options: SubmitOptions;
  readonly resolve: (index: number) => void;
  readonly reject: (error: unknown) => void;
}

export class BatchingDecider extends DeciderWrapper {
  private readonly oneAtATime = semaphore(1);
  private readonly queue: Submission[] = [];

  constructor(
    private readonly clock: Clock,
    next: Decider,
  ) {
    super(next);
  }

  override submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    return new Promise((resolve, reject) => {
      this.queue.push({ requests, options, resolve, reject });
      if (this.queue.length === 1) void this.oneAtATime(() => this.flush());
    });
  }

  override refresh(options: RefreshOptions): Promise<number> {
    return this.oneAtATime(() => this.next.refresh(options));
  }

  private async flush(): Promise<void> {
    // Waits one tick, so that other requests of the same moment, such as renewals, join the batch.
    await sleep(this.clock, 0);
    await this.send(this.queue.splice(0));
  }

  private async send(batch: readonly Submission[]): Promise<void> {
    const requests = batch.flatMap((submission) => submission.requests);
    try {
      const index = await this.next.submit(requests, {
        timeoutMs: Math.max(...batch.map(({ options }) => options.timeoutMs)),
        hops: Math.min(...batch.map(({ options }) => options.hops)),
        ledgerOnly: batch.every(({ options }) => options.ledgerOnly === true),
      });
      for (const { resolve } of batch) resolve(index);
    } catch (error) {
      // A member refuses the whole batch if one request lacks a right. The others mustn't fail too.
      const mayBeOneRequest = batch.length > 1 && error instanceof WnError && !isRetryable(error);
      if (mayBeOneRequest) for (const submission of batch) await this.send([submission]);
      else for (const { reject } of batch) reject(error);
    }
  }
}
