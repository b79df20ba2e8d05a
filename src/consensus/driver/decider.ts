/**
 * The one interface to a consensus group. A voter implements it, and so does every way to reach
 * one: a connection, another folder, or a wrapper that batches or limits calls.
 */
import type { WnError } from '../../core/errors.js';
import type { SettledEntry } from '../ledger/ledgerIndex.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../strong/types.js';
import type { ClaimWaiter, GroupStatus, MemberStatus, QueuePlace } from './rpcMessages.js';

export type { ClaimWaiter, GroupStatus, MemberStatus, QueuePlace };

export interface CallOptions {
  readonly timeoutMs: number;
  /** How many more devices may forward the call. Stops a loop if remotes point at each other. */
  readonly hops: number;
}

export interface SubmitOptions extends CallOptions {
  /**
   * The caller reads the outcomes from the ledger only, so the decider may update the replica
   * later. Never sent to another device.
   */
  readonly ledgerOnly?: boolean;
  /**
   * The requests' commits are still on their way to the device that is asked. It waits a moment for
   * them, and otherwise refuses with `busy`.
   */
  readonly isEarly?: boolean;
  /** A voter in this process passes the outcomes here, before its ledger has them. */
  readonly onOutcomes?: (settled: readonly SettledEntry[]) => void;
}

export interface RefreshOptions extends CallOptions {
  /**
   * Sends the call even if this device's capability has expired or was revoked. A repository on
   * this machine may still answer, and its ledger shows the outcome of an earlier request. A voter
   * may also know of a newer right. Never sent to another device.
   */
  readonly withoutRight?: boolean;
  /**
   * The caller asks again and again. A storage, which bills or limits requests, is then asked only
   * now and then. Never sent to another device.
   */
  readonly isPoll?: boolean;
}

export interface WaitForEntryOptions extends CallOptions {
  /** Ends the wait. Never sent to another device. */
  readonly signal: AbortSignal;
}

/**
 * Gets requests decided, and has a ledger that holds the outcomes. It returns indexes, not
 * outcomes: a caller on another device fetches the `records` up to that index and verifies them.
 *
 * A request names the commits that it rests on (`strong/basis.ts`). A decider that passes it on sends
 * those commits first, and one that takes its entry fetches them first.
 */
export interface Decider {
  /**
   * Resolves once all requests are decided, with an index up to which the ledger has the outcomes.
   * Submitting a request again is harmless, since the group decides each request only once.
   *
   * Throws `unknown_outcome` if the requests may still be accepted. After any other `WnError`, they
   * had no effect.
   */
  submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number>;
  /**
   * Resolves once the ledger has every entry that was committed before the call, with an index that
   * covers them.
   */
  refresh(options: RefreshOptions): Promise<number>;
  /**
   * Resolves once the group may have an entry after `after`, or when the time is over. Fetches
   * nothing: the caller calls `refresh` next.
   */
  waitForEntry(after: number, options: WaitForEntryOptions): Promise<void>;
  /**
   * Keeps a waiter's place in the queue for a claim (`claimQueue.ts`). Resolves at its turn, or when
   * the time is over. A waiter without a rank gets one at once. Null if no queue can be reached.
   */
  waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null>;
  /** The ledger's next records after an entry, for `Ledger.take`. Empty at the ledger's end. */
  records(after: number, options: CallOptions): Promise<readonly Uint8Array[]>;
  status(options: CallOptions): Promise<GroupStatus>;
  /**
   * Collects voters' signed statements of which entry last changed a worknode. The result may have
   * fewer than a majority.
   */
  attest(inquiry: FreshnessInquiry, options: CallOptions): Promise<readonly Attestation[]>;
}

/** A decider on another device or in another folder. The caller closes it. */
export interface DeciderConnection extends Decider {
  close(): Promise<void>;
}

/** Passes every call on to `next`. Subclasses override the calls that they handle or change. */
export abstract class DeciderWrapper implements Decider {
  constructor(protected readonly next: Decider) {}

  submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    return this.next.submit(requests, options);
  }

  refresh(options: RefreshOptions): Promise<number> {
    return this.next.refresh(options);
  }

  waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    return this.next.waitForEntry(after, options);
  }

  waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    return this.next.waitInQueue(waiter, options);
  }

  records(after: number, options: CallOptions): Promise<readonly Uint8Array[]> {
    return this.next.records(after, options);
  }

  status(options: CallOptions): Promise<GroupStatus> {
    return this.next.status(options);
  }

  attest(inquiry: FreshnessInquiry, options: CallOptions): Promise<readonly Attestation[]> {
    return this.next.attest(inquiry, options);
  }
}

/** Fails every call with `reason`. For places that have no way to the group. */
export function refusingDecider(reason: () => WnError): Decider {
  const refuse = (): Promise<never> => Promise.reject(reason());
  return {
    submit: refuse,
    refresh: refuse,
    waitForEntry: refuse,
    waitInQueue: refuse,
    records: refuse,
    status: refuse,
    attest: refuse,
  };
}
