/**
 * Answers other devices through a repository's own route to the group. So a laptop needs only a
 * remote that decides, or that can reach a voter.
 */
import {
  DeciderWrapper,
  type CallOptions,
  type DeciderConnection,
  type GroupStatus,
  type ClaimWaiter,
  type QueuePlace,
  type WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../../consensus/strong/types.js';
import { hasCode, WnError } from '../../core/errors.js';
import { updateFilesAfterReceive } from '../remotes/overFolder.js';
import type { Repository } from '../workspace/repository.js';
import {
  checkMayOrderPurges,
  checkReceivedRequests,
  checkRequestsNotRevoked,
} from './requests/rights.js';
import type { RollbackGuard } from './rollback.js';

/**
 * The most hops that a call may travel to a voter. This lets a laptop ask a desktop that asks an
 * anchor.
 */
export const GATEWAY_HOPS_MAX = 3;

export class Gateway extends DeciderWrapper {
  constructor(
    protected readonly repository: Repository,
    private readonly guard: RollbackGuard,
  ) {
    super(guard);
  }

  override async submit(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    this.check(await this.guard.ledger(), requests);
    await this.next.submit(requests, passedOn(options));
    return this.lastIndex();
  }

  override async refresh(options: CallOptions): Promise<number> {
    await this.next.refresh(passedOn(options)).catch(deniedToNoQuorum);
    return this.lastIndex();
  }

  override waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    return this.next.waitForEntry(after, { ...options, ...passedOn(options) });
  }

  override waitInQueue(
    waiter: ClaimWaiter,
    options: WaitForEntryOptions,
  ): Promise<QueuePlace | null> {
    return this.next.waitInQueue(waiter, { ...options, ...passedOn(options) });
  }

  override status(options: CallOptions): Promise<GroupStatus> {
    return this.next.status(passedOn(options)).catch(deniedToNoQuorum);
  }

  override attest(
    inquiry: FreshnessInquiry,
    options: CallOptions,
  ): Promise<readonly Attestation[]> {
    return this.next.attest(inquiry, passedOn(options)).catch(deniedToNoQuorum);
  }

  protected check(ledger: Ledger, requests: readonly SignedRequest[]): void {
    checkReceivedRequests(this.repository.replica, ledger, requests);
  }

  private async lastIndex(): Promise<number> {
    return (await this.guard.ledger()).head().index;
  }
}

/** A remote that is a folder on this machine, opened by this process. */
export class FolderGateway extends Gateway implements DeciderConnection {
  override async submit(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    const index = await super.submit(requests, options);
    // No server runs there that would write the changed files.
    await updateFilesAfterReceive(this.repository);
    return index;
  }

  /**
   * The caller can write to the folder anyway, so this checks only for revocations, not for invalid
   * requests that would waste room in the log.
   */
  protected override check(ledger: Ledger, requests: readonly SignedRequest[]): void {
    checkRequestsNotRevoked(this.repository.replica, ledger, requests);
    checkMayOrderPurges(this.repository.replica, ledger, requests);
  }

  close(): Promise<void> {
    return this.repository.close();
  }
}

/** The options for forwarding a call. Keeps the caller's timeout, but caps its number of hops. */
function passedOn({ timeoutMs, hops }: CallOptions): CallOptions {
  return { timeoutMs, hops: Math.min(hops, GATEWAY_HOPS_MAX - 1) };
}

/**
 * The caller has proved its own right, so a denial is about the gateway's device. `no_quorum` makes
 * the caller try another remote.
 */
function deniedToNoQuorum(error: unknown): never {
  if (!hasCode(error, 'denied')) throw error;
  throw new WnError('no_quorum', 'the device that was asked has no valid right', { cause: error });
}
