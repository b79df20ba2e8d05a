/**
 * The consensus group as a worker asks it: one question at a time. A device that votes runs its voter
 * for the duration of a question, and can't run two. Requests that come meanwhile wait. Then one
 * signature covers them and they are settled together, which costs hardly more than one. The recorded
 * steps of several jobs even share a request, with a transaction for each.
 */
import { WATCH_GROUP_MS } from '../../core/limits.js';
import { semaphore } from '../../core/pool.js';
import { isRetryable, sleep } from '../../core/retry.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { SignedRequest } from '../../consensus/strong/types.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { ConsensusClient } from './client.js';
import { newNonce, signedTogether, type Proposal } from './requests/requests.js';

/** Jobs whose steps share a request. Reading one job's record decodes those of the others, too. */
const JOB_RECORDS_TOGETHER = 64;

type Transaction = Pick<Proposal, 'actions' | 'expects'>;

/** A transaction on its way to the group. It keeps its request through all retries. */
interface Asked {
  /** Null for a request that the caller has signed. */
  readonly options: Transaction | null;
  /** True if it only adds to the record of a job's steps. */
  readonly isRecord: boolean;
  readonly timeoutMs: number;
  /** Null until its turn. */
  signed: SignedRequest | null;
  /** Its position in a request that it shares with others. Null if it has its own. */
  place: number | null;
}

interface Waiting {
  readonly asked: Asked;
  readonly resolve: (settled: Settled) => void;
  readonly reject: (error: unknown) => void;
}

export class WorkerClient extends ConsensusClient {
  private readonly inOrder = semaphore(1);
  private waiting: Waiting[] = [];

  /**
   * Signs a request and settles it. Once the group may have accepted it, retries until the outcome is
   * known: the same request always gets the same answer. `mustCount` retries from the first failure
   * on.
   */
  decide(options: Transaction, timeoutMs: number, mustCount = false): Promise<Settled> {
    return this.untilKnown({ options, isRecord: false, timeoutMs, ...UNSIGNED }, mustCount);
  }

  /**
   * Like `decide` with `mustCount`, for the record of a job's steps. An accepted outcome may have the
   * effects on other jobs, too.
   */
  async record(options: Transaction, timeoutMs: number): Promise<Settled> {
    const asked: Asked = { options, isRecord: true, timeoutMs, ...UNSIGNED };
    const settled = await this.untilKnown(asked, true).catch((error: unknown) => {
      if (asked.place === null || rethrowIfBug(error).code !== 'denied') throw error;
      return null;
    });
    if (settled !== null && asked.place === null) return settled;
    // The group refuses the whole request if the right to one of the jobs is missing.
    if (settled?.outcome.outcome !== 'accepted') return this.decide(options, timeoutMs, true);
    const { outcome } = settled;
    const refused = outcome.refused?.find(({ place }) => place === asked.place);
    if (refused === undefined) return settled;
    const { reason, winner } = refused;
    return { ...settled, outcome: { outcome: 'rejected', reason, winner } };
  }

  override settle(
    requests: readonly SignedRequest[],
    timeoutMs: number,
  ): Promise<readonly Settled[]> {
    const asked = { options: null, isRecord: false, timeoutMs, place: null };
    return Promise.all(requests.map((signed) => this.inTurn({ ...asked, signed })));
  }

  override refresh(timeoutMs: number): Promise<void> {
    return this.inOrder(() => super.refresh(timeoutMs));
  }

  private async untilKnown(asked: Asked, mustCount: boolean): Promise<Settled> {
    const { clock } = this.repository.replica.ports;
    for (let isOpen = mustCount; ;) {
      try {
        return await this.inTurn(asked);
      } catch (error) {
        isOpen ||= rethrowIfBug(error).code === 'unknown_outcome';
        if (!isOpen || !isRetryable(error)) throw error;
      }
      await sleep(clock, WATCH_GROUP_MS);
    }
  }

  private inTurn(asked: Asked): Promise<Settled> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ asked, resolve, reject });
      if (this.waiting.length === 1) void this.inOrder(() => this.settleWaiting());
    });
  }

  private async settleWaiting(): Promise<void> {
    // Lets those join who are about to ask, such as the jobs of one message from the engine.
    const { clock } = this.repository.replica.ports;
    await sleep(clock, 0);
    const waiting = this.waiting.splice(0);
    try {
      await this.sign(partsOf(waiting.filter(({ asked }) => asked.signed === null)));
    } catch (error) {
      for (const { reject } of waiting) reject(error);
      return;
    }
    const byRequest = new Map<SignedRequest, Waiting[]>();
    for (const one of waiting) {
      const { signed } = one.asked;
      if (signed !== null) byRequest.set(signed, [...(byRequest.get(signed) ?? []), one]);
    }
    if (byRequest.size > 0) await this.settleSigned([...byRequest]);
  }

  private async settleSigned(all: readonly (readonly [SignedRequest, Waiting[]])[]): Promise<void> {
    const requests = all.map(([signed]) => signed);
    const waiting = all.flatMap(([, some]) => some);
    const timeoutMs = Math.max(...waiting.map(({ asked }) => asked.timeoutMs));
    try {
      const settled = waiting.every(({ asked }) => asked.isRecord)
        ? await this.settleInLedger(requests, timeoutMs)
        : await super.settle(requests, timeoutMs);
      for (const [at, [, some]] of all.entries()) for (const one of some) one.resolve(settled[at]!);
    } catch (error) {
      // One request may have spoilt the others.
      if (all.length === 1 || isRetryable(rethrowIfBug(error)))
        for (const one of waiting) one.reject(error);
      else for (const one of all) await this.settleSigned([one]);
    }
  }

  /** Makes a request of each part. Splits parts that are too large, and rejects other failures. */
  private async sign(parts: readonly (readonly Waiting[])[]): Promise<void> {
    if (parts.length === 0) return;
    const { replica, signer } = this.repository;
    const proposals = parts.map((part) => ({
      ...joined(part.flatMap(({ asked }) => asked.options ?? [])),
      nonce: newNonce(replica),
    }));
    const signed = signedTogether(replica, await this.ledger(), await signer(), proposals);
    const halves = parts.flatMap((part, at) => {
      const made = signed[at]!;
      const half = Math.floor(part.length / 2);
      if (made instanceof Error && half > 0) return [part.slice(0, half), part.slice(half)];
      for (const [place, { asked, reject }] of part.entries()) {
        if (made instanceof Error) reject(made);
        else Object.assign(asked, { signed: made, place: part.length > 1 ? place : null });
      }
      return [];
    });
    await this.sign(halves);
  }
}

const UNSIGNED = { signed: null, place: null } as const;

/** Groups those that can share a request. A claim can't, since its entry identifies it. */
function partsOf(waiting: readonly Waiting[]): readonly (readonly Waiting[])[] {
  const parts = waiting.filter(({ asked }) => !asked.isRecord).map((one) => [one]);
  const records = waiting.filter(({ asked }) => asked.isRecord);
  while (records.length > 0) parts.push(records.splice(0, JOB_RECORDS_TOGETHER));
  return parts;
}

function joined(wishes: readonly Transaction[]): Omit<Proposal, 'nonce'> {
  const transactions = wishes.map(({ actions, expects }) => ({
    actions: actions.length,
    expects: expects.length,
  }));
  return {
    actions: wishes.flatMap(({ actions }) => actions),
    expects: wishes.flatMap(({ expects }) => expects),
    ...(wishes.length > 1 && { transactions }),
  };
}
