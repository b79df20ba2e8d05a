/**
 * The consensus group as a worker uses it, with many jobs at once. Transactions that arrive while
 * others are being decided get one signature together, and `batching.ts` submits them in one call.
 * The recorded steps of several jobs even share a request, with a transaction for each job, and so
 * do renewals.
 */
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import { STRONG_ACTIONS_MAX } from '../../consensus/limits.js';
import { slicesOf } from '../../core/collections.js';
import { rethrowIfBug, type WnError } from '../../core/errors.js';
import { semaphore } from '../../core/pool.js';
import { isRetryable, retry, sleep, type BackOff } from '../../core/retry.js';
import { logDebug } from '../workspace/debugLog.js';
import { BatchingDecider } from './batching.js';
import { ConsensusClient } from './client.js';
import type { CreationStepCache } from './requests/creationChains.js';
import { newNonce, signProposalBatch, type Proposal } from './requests/requests.js';
import { Unfetched } from './requests/unfetched.js';

/**
 * The most jobs whose steps share one request. It is limited because reading one job's steps
 * decodes the whole request.
 */
const JOB_RECORDS_TOGETHER = 64;
const RESUBMIT: BackOff = { firstMs: 1_000, maxMs: 1_000 };
const LEDGER_CHECK_MS = 60_000;

/** One that creates worknodes brings the nonce from which their ids derive. */
type Transaction = Pick<Proposal, 'actions' | 'expects'> & Partial<Pick<Proposal, 'nonce'>>;

/** An outcome that came with the answer, and that this copy's ledger may lack. */
export interface DirectOutcome extends SettledEntry {
  /** The fencing token of the claim that the request made. Null if there is none, or it is over. */
  readonly token: number | null;
}

/** A way to the group whose answers carry the outcomes. */
export interface DirectRoute {
  /** False while all requests take the usual route. */
  readonly isActive: boolean;
  /** Returns null if the requests have to take the usual route, which may be repeating them. */
  settle(
    ledger: Ledger,
    requests: readonly SignedRequest[],
    timeoutMs: number,
    isRecord: boolean,
  ): Promise<readonly DirectOutcome[] | null>;
}

/** A transaction on its way to the group. */
interface Pending {
  readonly transaction: Transaction;
  /** A `record` only adds to the record of a job's steps. */
  readonly kind: 'record' | 'renewal' | 'other';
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

/** Transactions that wait until the batch before them is decided. */
interface Lane {
  readonly queue: Waiter[];
  readonly oneAtATime: ReturnType<typeof semaphore>;
}

function newLane(): Lane {
  return { queue: [], oneAtATime: semaphore(1) };
}

export class BatchingConsensusClient extends ConsensusClient {
  override readonly decider = new BatchingDecider(this.context.clock, this.route.decider);
  readonly unfetched = new Unfetched();
  /** Tried before the usual route. */
  direct: DirectRoute | null = null;
  private readonly requests = newLane();
  /** Renewals don't wait behind requests whose commits have to travel first. */
  private readonly renewals = newLane();
  private readonly creationSteps: CreationStepCache = new Map();
  private checked: { ledger: Ledger; version: string; untilMs: number } | null = null;

  /**
   * Checks the ledger's files less often while the direct route is active. A copy on that route
   * decides nothing itself, and the check would cost more than a request's signature.
   */
  override async ledger(): Promise<Ledger> {
    if (this.direct?.isActive !== true) return super.ledger();
    const { strong, catchUps, rewrites } = this.repository.replica;
    const [version, nowMs] = [
      `${strong.index} ${catchUps} ${rewrites}`,
      this.context.clock.monotonicMs(),
    ];
    if (this.checked?.version !== version || nowMs >= this.checked.untilMs)
      this.checked = { ledger: await super.ledger(), version, untilMs: nowMs + LEDGER_CHECK_MS };
    return this.checked.ledger;
  }

  /**
   * Signs a transaction and submits it to the group. Once the group may have accepted it, retries
   * until the outcome is known. With `mustCount`, also retries while the group can't be reached at
   * all.
   */
  decide(
    transaction: Transaction,
    timeoutMs: number,
    mustCount = false,
  ): Promise<SettledEntry | DirectOutcome> {
    return this.untilKnown({ transaction, kind: 'other', timeoutMs }, mustCount);
  }

  /**
   * Like `decide` with `mustCount`, for the record of a job's steps. An accepted outcome may also
   * list the effects on other jobs.
   */
  async record(transaction: Transaction, timeoutMs: number): Promise<SettledEntry> {
    const pending: Pending = { transaction, kind: 'record', timeoutMs };
    const settled = await this.untilKnown(pending, true).catch((error: unknown) => {
      if (pending.position === undefined || rethrowIfBug(error).code !== 'denied') throw error;
      return null;
    });
    // The group refuses a shared request as a whole if the right to one of its jobs is missing.
    return (settled && ownOutcome(pending, settled)) ?? this.decide(transaction, timeoutMs, true);
  }

  /** Submits a renewal once. Renewals of the same moment share a request. */
  async renew(transaction: Transaction, timeoutMs: number): Promise<SettledEntry> {
    const pending: Pending = { transaction, kind: 'renewal', timeoutMs };
    const settled = await this.enqueue(pending);
    return ownOutcome(pending, settled) ?? settled;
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
      const { queue, oneAtATime } = pending.kind === 'renewal' ? this.renewals : this.requests;
      queue.push({ pending, resolve, reject });
      if (queue.length === 1) void oneAtATime(() => this.flush(queue));
    });
  }

  private async flush(queue: Waiter[]): Promise<void> {
    // Waits one tick, so that other transactions of the same moment join the batch, such as the
    // steps of all jobs in one message from the engine.
    await sleep(this.context.clock, 0);
    const waiters = queue.splice(0);
    try {
      const ledger = await this.ledger();
      await this.sign(ledger, groupIntoRequests(waiters.filter(({ pending }) => !pending.signed)));
      const ready = waiters.filter(({ pending }) => pending.signed !== undefined);
      const byRequest = Map.groupBy(ready, ({ pending }) => pending.signed!);
      if (await this.settleDirectly(ledger, byRequest)) return;
      await Promise.all([...byRequest].map(([signed, sharers]) => this.settleFor(sharers, signed)));
    } catch (error) {
      for (const { reject } of waiters) reject(error);
    }
  }

  /** False if the requests have to take the usual route. */
  private async settleDirectly(
    ledger: Ledger,
    byRequest: ReadonlyMap<SignedRequest, readonly Waiter[]>,
  ): Promise<boolean> {
    const { direct } = this;
    if (direct === null || byRequest.size === 0) return false;
    const [requests, sharers] = [[...byRequest.keys()], [...byRequest.values()]];
    const { timeoutMs, isRecord } = termsOf(sharers.flat());
    const outcomes = await this.logged(requests, () =>
      direct.settle(ledger, requests, timeoutMs, isRecord),
    );
    outcomes?.forEach((outcome, at) => sharers[at]?.forEach(({ resolve }) => resolve(outcome)));
    return outcomes !== null;
  }

  private async settleFor(waiters: readonly Waiter[], signed: SignedRequest): Promise<void> {
    const { timeoutMs, isRecord: ledgerOnly } = termsOf(waiters);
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
  private async sign(ledger: Ledger, groups: readonly (readonly Waiter[])[]): Promise<void> {
    if (groups.length === 0) return;
    const { replica, signer } = this.repository;
    const proposals = groups.map((waiters) => ({
      ...combine(waiters.map(({ pending }) => pending.transaction)),
      nonce: waiters[0]?.pending.transaction.nonce ?? newNonce(replica),
    }));
    const results = signProposalBatch(
      replica,
      ledger,
      await signer(),
      proposals,
      this.creationSteps,
      this.unfetched,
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
    await this.sign(ledger, halves);
  }
}

function termsOf(waiters: readonly Waiter[]): {
  readonly timeoutMs: number;
  readonly isRecord: boolean;
} {
  return {
    timeoutMs: Math.max(...waiters.map(({ pending }) => pending.timeoutMs)),
    isRecord: waiters.every(({ pending }) => pending.kind === 'record'),
  };
}

/** The outcome of one transaction. Null if the request that it shared was rejected as a whole. */
function ownOutcome({ position }: Pending, settled: SettledEntry): SettledEntry | null {
  if (position === undefined) return settled;
  if (settled.outcome.outcome !== 'accepted') return null;
  const refused = settled.outcome.refused?.find(({ place }) => place === position);
  if (refused === undefined) return settled;
  const { reason, winner } = refused;
  return { ...settled, outcome: { outcome: 'rejected', reason, winner } };
}

/**
 * Records of job steps share a request, and so do renewals. A claim needs its own request, because
 * the index of its entry identifies it.
 */
function groupIntoRequests(waiters: readonly Waiter[]): readonly (readonly Waiter[])[] {
  const ofKind = (kind: Pending['kind']): Waiter[] =>
    waiters.filter(({ pending }) => pending.kind === kind);
  return [
    ...ofKind('other').map((waiter) => [waiter]),
    ...slicesOf(ofKind('record'), JOB_RECORDS_TOGETHER),
    ...slicesOf(ofKind('renewal'), STRONG_ACTIONS_MAX),
  ];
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
