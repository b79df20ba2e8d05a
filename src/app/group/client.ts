/**
 * The consensus group as commands use it. Callers needn't know whether this repository decides by
 * itself, votes with others or asks them: `route.ts` chooses. Outcomes are always read from this
 * repository's own ledger, so an answer counts only with a valid certificate.
 */
import type {
  CallOptions,
  ClaimWaiter,
  QueuePlace,
  Decider,
  GroupStatus,
  RefreshOptions,
} from '../../consensus/driver/decider.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { requestId } from '../../consensus/strong/request.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { MaterialiseResult } from '../../tree/write/materialise.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { toWnError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import type { CommitCarrier } from './commitCarrier.js';
import { GATEWAY_HOPS_MAX } from './gateway.js';
import { missingOutcomeError } from './remote.js';
import { describeOutcome, describeRequest } from './requests/describe.js';
import { routeOf, type Route, type RouteOptions } from './route.js';
import type { JudgedExchange } from '../remotes/exchangeOne.js';

export class ConsensusClient {
  /** Every request and read of this client goes here. */
  readonly decider: Decider;
  /** For the commands that move or recover the decisions, which need single deciders. */
  readonly route: Route;
  /** False if several tasks share this client. Their user isn't at this process's terminal. */
  readonly mayAskUser: boolean;

  constructor(
    readonly context: Context,
    readonly repository: Repository,
    options: RouteOptions = {},
  ) {
    context.warm?.beforeRequests();
    this.route = routeOf(context, repository, options);
    this.decider = this.route.decider;
    this.mayAskUser = context.interactive && options.write === undefined;
  }

  /**
   * Submits requests to the group, and returns their outcomes. Throws `unknown_outcome` if the
   * group may still accept them.
   *
   * With `ledgerOnly`, a lone voter is faster, because the replica gets the entries only with a
   * later `settle` or `refresh`. Until then, syncs and backups lack them.
   */
  async settle(
    requests: readonly SignedRequest[],
    timeoutMs: number,
    { ledgerOnly = false } = {},
  ): Promise<readonly SettledEntry[]> {
    return this.logged(requests, async () => {
      await this.decider.submit(requests, { ...within(timeoutMs), ledgerOnly });
      const outcomesHere = async (): Promise<readonly SettledEntry[] | null> => {
        const ledger = await this.route.copy.open();
        const outcomes = requests.flatMap((signed) => outcomeIn(ledger, signed) ?? []);
        return outcomes.length === requests.length ? outcomes : null;
      };
      const outcomes = await outcomesHere();
      if (outcomes !== null) return outcomes;
      // This ledger may have entries that a recovery has dropped. A sync replaces those.
      await this.route.guard.checkForFork();
      return (await outcomesHere()) ?? Promise.reject(missingOutcomeError());
    });
  }

  /** Writes the outcomes that `settle` returns, or its error, to the debug log. */
  protected async logged<Outcomes extends readonly SettledEntry[] | null>(
    requests: readonly SignedRequest[],
    settle: () => Promise<Outcomes>,
  ): Promise<Outcomes> {
    const { context } = this;
    const startMs = context.clock.monotonicMs();
    const log = (signed: SignedRequest, result: () => string): void =>
      logDebug(context, 'decision', () => {
        const ms = Math.round(context.clock.monotonicMs() - startMs);
        return `${describeRequest(this.repository.replica, signed)}: ${result()}, ${ms} ms`;
      });
    try {
      const outcomes = await settle();
      outcomes?.forEach((settled, at) => log(requests[at]!, () => describeOutcome(settled)));
      return outcomes;
    } catch (error) {
      for (const signed of requests) log(signed, () => `no decision: ${toWnError(error).message}`);
      throw error;
    }
  }

  /**
   * Brings this repository's ledger up to date with the group. A lone voter ends expired claims.
   */
  async refresh(timeoutMs: number, options?: Pick<RefreshOptions, 'withoutRight'>): Promise<void> {
    await this.decider.refresh({ ...within(timeoutMs), ...options });
  }

  /** Like `refresh`, for a caller that asks every second. */
  async poll(timeoutMs: number): Promise<void> {
    await this.decider.refresh({ ...within(timeoutMs), isPoll: true });
  }

  /** Sleeps until the group may have decided something new, but at most `timeoutMs`. */
  waitForEntry(timeoutMs: number, signal: AbortSignal): Promise<void> {
    const { index } = this.repository.replica.strong;
    return this.decider.waitForEntry(index, { ...within(timeoutMs), signal });
  }

  /** See `Decider.waitInQueue`. */
  waitInQueue(
    waiter: ClaimWaiter,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<QueuePlace | null> {
    return this.decider.waitInQueue(waiter, { ...within(timeoutMs), signal });
  }

  /**
   * Pulls commits from all voters and remotes until `isDone`. If that doesn't happen, returns a line
   * for each one that failed.
   */
  async fetchCommits(isDone: () => boolean, idleMs: number): Promise<readonly string[]> {
    // A guest has no connections of its own.
    if (this.repository.hostDecider !== null) return ['the device that hosts the board lacks it'];
    return this.route.carrier.fetch(null, isDone, idleMs);
  }

  /** Runs one sync session with a voter, which ends after `idleMs` of silence. */
  exchange(...session: Parameters<CommitCarrier['exchange']>): Promise<JudgedExchange> {
    return this.route.carrier.exchange(...session);
  }

  /**
   * The outcome of an earlier request, or null if the ledger has none. Works even if the voters no
   * longer remember the request, or this device's right has ended since.
   */
  async answered(signed: SignedRequest, timeoutMs: number): Promise<SettledEntry | null> {
    await this.decider.refresh({ ...within(timeoutMs), withoutRight: true });
    return outcomeIn(await this.ledger(), signed);
  }

  /** The group's status as its voters see it. */
  status(timeoutMs: number): Promise<GroupStatus> {
    return this.decider.status(within(timeoutMs));
  }

  /** Signatures by a majority whose ledgers agree with this repository's. Throws `no_quorum`. */
  attest(inquiry: FreshnessInquiry, timeoutMs: number): Promise<readonly Attestation[]> {
    return this.decider.attest(inquiry, within(timeoutMs));
  }

  /** This repository's ledger. If an old backup was restored over it, recovers from that first. */
  ledger(): Promise<Ledger> {
    return this.route.guard.ledger();
  }

  /**
   * Runs `work`, which changes the replica or the files, once no other task of this process is
   * writing to them.
   */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.route.copy.write(work);
  }

  /** Writes the group's decisions to the files on disk. */
  updateFiles(): Promise<MaterialiseResult> {
    return this.route.copy.updateFiles();
  }

  /**
   * If this repository is a member, keeps its voter running while `work` makes several calls. The
   * other members need its vote between the calls to finish a change of membership.
   */
  async whileVoting<T>(work: () => Promise<T>): Promise<T> {
    // Recovery from a restored backup needs the ledger's lock, which the voter is about to hold.
    await this.ledger();
    return this.route.voter.withVoter(work, work);
  }

  /**
   * Like `refresh`, but does nothing within `whileVoting`: a running voter receives new entries.
   */
  async follow(timeoutMs: number): Promise<void> {
    if (!this.route.voter.isRunning) await this.refresh(timeoutMs);
  }
}

function within(timeoutMs: number): CallOptions {
  return { timeoutMs, hops: GATEWAY_HOPS_MAX };
}

function outcomeIn(ledger: Ledger, { bytes }: SignedRequest): SettledEntry | null {
  const index = ledger.find(requestId(bytes));
  return index === null ? null : ledger.settled(index);
}
