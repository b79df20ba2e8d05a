/** Callers that wait for the outcome of their requests. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Clock } from '../../core/ports.js';
import type { Index } from '../raft/types.js';
import type { SettledEntry } from '../ledger/ledgerIndex.js';
import type { RequestId } from '../strong/types.js';

interface Waiter {
  readonly resolve: (settled: SettledEntry) => void;
  readonly reject: (error: WnError) => void;
  readonly cancel: () => void;
}

export class OutcomeWaiters {
  private readonly waiting = new Map<RequestId, Waiter[]>();
  /** Requests answered by an earlier entry that the ledger doesn't hold yet. */
  private repeats: { readonly request: RequestId; readonly first: Index }[] = [];
  private count = 0;

  get size(): number {
    return this.count;
  }

  /** Rejects with `unknown_outcome` after `timeoutMs`. */
  wait(request: RequestId, clock: Pick<Clock, 'after'>, timeoutMs: number): Promise<SettledEntry> {
    return new Promise((resolve, reject) => {
      const cancel = clock.after(timeoutMs, () => {
        this.drop(request, waiter);
        reject(unknownOutcomeError());
      });
      const waiter: Waiter = { resolve, reject, cancel };
      this.waiting.set(request, [...(this.waiting.get(request) ?? []), waiter]);
      this.count += 1;
    });
  }

  answer(request: RequestId, settled: SettledEntry): void {
    const waiters = this.waiting.get(request);
    if (waiters === undefined) return;
    this.waiting.delete(request);
    this.count -= waiters.length;
    for (const { resolve, cancel } of waiters) {
      cancel();
      resolve(settled);
    }
  }

  /** Answers a repeated request with the outcome of entry `first`, once that is in the ledger. */
  repeat(request: RequestId, first: Index): void {
    if (this.waiting.has(request)) this.repeats.push({ request, first });
  }

  /** Answers repeated requests after the ledger reached `index`. */
  inLedger(index: Index, read: (index: Index) => SettledEntry): void {
    const { repeats } = this;
    this.repeats = repeats.filter(({ first }) => first > index);
    for (const { request, first } of repeats) {
      if (first <= index) this.answer(request, read(first));
    }
  }

  /** Rejects all callers with `unknown_outcome`. */
  abandon(): void {
    for (const { reject, cancel } of [...this.waiting.values()].flat()) {
      cancel();
      reject(unknownOutcomeError());
    }
    this.waiting.clear();
    this.count = 0;
  }

  private drop(request: RequestId, waiter: Waiter): void {
    const rest = (this.waiting.get(request) ?? []).filter((one) => one !== waiter);
    if (rest.length > 0) this.waiting.set(request, rest);
    else this.waiting.delete(request);
    this.count -= 1;
  }
}

export function unknownOutcomeError(cause?: unknown): WnError {
  return new WnError('unknown_outcome', 'no majority has answered in time', {
    hint: say`the request may still be accepted; to finish it, run: ${wn('commit', { resume: true })}`,
    cause,
  });
}

export function tooManyRequestsError(): WnError {
  return new WnError('busy', 'too many requests wait for an answer here', {
    safe: 'nothing was asked',
    hint: 'try again in a moment',
  });
}
