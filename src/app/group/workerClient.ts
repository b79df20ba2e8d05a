/**
 * The consensus group as a worker uses it, with many jobs at once. Transactions that arrive while
 * others are being decided get one signature together, and `batching.ts` submits them in one call.
 * The recorded steps of several jobs even share a request, with a transaction for each job.
 */
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import type { WnError } from '../../core/errors.js';
import { semaphore } from '../../core/pool.js';
import { isRetryable, retry, sleep, type BackOff } from '../../core/retry.js';
import { logDebug } from '../workspace/debugLog.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { BatchingDecider } from './batching.js';
import { ConsensusClient } from './client.js';
import type { CreationStepCache } from './requests/creationChains.js';
import { newNonce, signProposalBatch, type Proposal } from './requests/requests.js';

/**
 * The most jobs whose steps share one request. It is limited because reading one job's steps
 * decodes the whole request.
 */
const JOB_RECORDS_TOGETHER = 64;
const RESUBMIT: BackOff = { firstMs: 1_000, maxMs: 1_000 };

type Transaction = Pick<Proposal, 'actions' | 'expects'>;

/** A transaction on its way to the group. */
interface Pending {
  readonly transaction: Transaction;
  /** True if it only adds to the record of a job's steps. */
  readonly isRecord: boolean;
  readonly timeoutMs: number;
  /** Set once. A retry with a newly signed request could apply the transaction twice. */
  signed?: SignedRequest;
  /** The transaction's position in `signed`, if it shares that request with others. */
  position?: number;
}

interface Waiter {
  readonly pending: Pending;
  readonly resolve: (settled: SettledEntry) => void;
  readonly reject: (error: unknown) => void;
}

export class BatchingConsensusClient extends ConsensusClient {
  override readonly decider = new BatchingDecider(this.context.clock, this.route.decider);
  private readonly oneAtATime = semaphore(1);
  private readonly queue: Waiter[] = [];
  private readonly creationSteps: CreationStepCache = new Map();

  /**
   * Signs a transaction and submits it to the group. Once the group may have accepted it, retries
   * until the outcome is known. With `mustCount`, also retries while the group can't be reached at
   * all.
   */
  decide(transaction: Transaction, timeoutMs: number, mustCount = false): Promise<SettledEntry> {
    return this.untilKnown({ transaction, isRecord: false, timeoutMs }, mustCount);
  }

  /**
   * Like `decide` with `mustCount`, for the record of a job's steps. An accepted outcome may also
   * list the effects on other jobs.
   */
  async record(transaction: Transaction, timeoutMs: number): Promise<SettledEntry> {
    const pending: Pending = { transaction, isRecord: true, timeoutMs };
    const settled = await this.untilKnown(pending, true).catch((error: unknown) => {
      if (pending.position === undefined || rethrowIfBug(error).code !== 'denied') throw error;
      return null;
    });
    if (settled !== null && pending.position === undefined) return settled;
    // The group refuses a shared request as a whole if the right to one of its jobs is missing.
    if (settled?.outcome.outcome !== 'accepted') return this.decide(transaction, timeoutMs, true);
    const refused = settled.outcome.refused?.find(({ place }) => place === pending.position);
    if (refused === undefined) return settled;
    const { reason, winner } = refused;
    return { ...settled, outcome: { outcome: 'rejected', reason, winner } };
  }

  private untilKnown(pending: Pending, mustCount: boolean): Promise<SettledEntry> {
    const { context } = this;
    let mustKnow = mustCount;
    const retryIf = (error: WnError): boolean => {
      mustKnow ||= error.code === 'unknown_outcome';
      return mustKnow && isRetryable(error);
    };
    const onRetry = ({ message }: WnError, delayMs: number): void =>
      logDebug(
        context,
        'retry',
        () => `sending a request again in ${Math.round(delayMs)} ms: ${message}`,
      );
    return retry(context, { backOff: RESUBMIT, retryIf, onRetry }, () => this.enqueue(pending));
  }

  private enqueue(pending: Pending): Promise<SettledEntry> {
    return new Promise((resolve, reject) => {
      this.queue.push({ pending, resolve, reject });
      if (this.queue.length === 1) void this.oneAtATime(() => this.flush());
    });
  }

  private async flush(): Promise<void> {
    // Waits one tick, so that other transactions of the same moment join the batch, such as the
    // steps of all jobs in one message from the engine.
    await sleep(this.context.clock, 0);
    const waiters = this.queue.splice(0);
    try {
      await this.sign(groupIntoRequests(waiters.filter(({ pending }) => !pending.signed)));
    } catch (error) {
      for (const { reject } of waiters) reject(error);
      return;
    }
    const byRequest = new Map<SignedRequest, Waiter[]>();
    for (const waiter of waiters) {
      const { signed } = waiter.pending;
      if (signed !== undefined) byRequest.set(signed, [...(byRequest.get(signed) ?? []), waiter]);
    }
    await Promise.all([...byRequest].map(([signed, sharers]) => this.settleFor(sharers, signed)));
  }

  private async settleFor(waiters: readonly Waiter[], signed: SignedRequest): Promise<void> {
    const timeoutMs = Math.max(...waiters.map(({ pending }) => pending.timeoutMs));
    const ledgerOnly = waiters.every(({ pending }) => pending.isRecord);
    try {
      const [settled] = await this.settle([signed], timeoutMs, { ledgerOnly });
      for (const { resolve } of waiters) resolve(settled!);
    } catch (error) {
      for (const { reject } of waiters) reject(error);
    }
  }

  /**
   * Signs a request for each group of waiters. Halves a group whose request can't be made, since it
   * may be too large. Rejects a single waiter whose request can't be made.
   */
  private async sign(groups: readonly (readonly Waiter[])[]): Promise<void> {
    if (groups.length === 0) return;
    const { replica, signer } = this.repository;
    const proposals = groups.map((waiters) => ({
      ...combine(waiters.map(({ pending }) => pending.transaction)),
      nonce: newNonce(replica),
    }));
    const ledger = await this.ledger();
    const results = signProposalBatch(
      replica,
      ledger,
      await signer(),
      proposals,
      this.creationSteps,
    );
    const halves = groups.flatMap((waiters, at) => {
      const result = results[at]!;
      const half = Math.floor(waiters.length / 2);
      if (result instanceof Error && half > 0) return [waiters.slice(0, half), waiters.slice(half)];
      for (const [position, { pending, reject }] of waiters.entries()) {
        if (result instanceof Error) reject(result);
        else Object.assign(pending, { signed: result }, waiters.length > 1 && { position });
      }
      return [];
    });
    await this.sign(halves);
  }
}

/**
 * Only records of job steps share a request. A claim needs its own request, because the index of
 * its entry identifies it.
 */
function groupIntoRequests(waiters: readonly Waiter[]): readonly (readonly Waiter[])[] {
  const groups = waiters.filter(({ pending }) => !pending.isRecord).map((waiter) => [waiter]);
  const records = waiters.filter(({ pending }) => pending.isRecord);
  while (records.length > 0) groups.push(records.splice(0, JOB_RECORDS_TOGETHER));
  return groups;
}

function combine(all: readonly Transaction[]): Omit<Proposal, 'nonce'> {
  const transactions = all.map(({ actions, expects }) => ({
    actions: actions.length,
    expects: expects.length,
  }));
  return {
    actions: all.flatMap(({ actions }) => actions),
    expects: all.flatMap(({ expects }) => expects),
    ...(all.length > 1 && { transactions }),
  };
}
