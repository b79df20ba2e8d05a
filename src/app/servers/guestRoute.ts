/**
 * Brings the requests of an anchor's guests to the consensus group. A guest signs each request with
 * its own key, so the group judges it by the guest's right. The anchor signs nothing for it.
 */
import type {
  CallOptions,
  Decider,
  GroupStatus,
  SubmitOptions,
  ClaimWaiter,
  QueuePlace,
  WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import { unknownOutcomeError } from '../../consensus/driver/waiters.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../../consensus/strong/types.js';
import { hasCode, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import { voterRemotes } from '../group/contacts.js';
import { checkReceivedRequests } from '../group/requests/rights.js';
import { routeOf } from '../group/route.js';
import { Voter } from '../group/voter.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { openLedger } from '../workspace/ledger.js';
import type { AnchorVoters } from './voters.js';

/** The wait for a majority. It covers an election, which starts after two seconds at most. */
const MAJORITY_WAIT_MS = 2_500;
const APPLIED_CHECK_MS = 10;

export class AnchorGuestRoute implements Decider {
  /** Not the whole route, which would start a temporary voter in place of one that has failed. */
  private readonly otherVoters: Decider;

  /** `live` is the anchor's own copy of the workspace. */
  constructor(
    private readonly live: LiveWorkspace,
    private readonly voters: Pick<AnchorVoters, 'of'>,
  ) {
    const { context, repository, shared } = live;
    const write = <T>(work: () => Promise<T>): Promise<T> => live.commit(work);
    this.otherVoters = routeOf(context, repository, { shared, write }).remote;
  }

  async submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    const { replica } = this.live.repository;
    // The requests name the guest's newest commits, which the anchor must pass on.
    await this.live.poll();
    checkReceivedRequests(replica, await openLedger(replica), requests);
    const decider = await this.decider();
    // Without a majority, a request would wait for its time-out, and might still count later.
    await confirmMajority(decider, options);
    const index = await decider.submit(requests, options);
    if (!(await this.untilApplied(decider, index, options))) throw unknownOutcomeError();
    return index;
  }

  async refresh(options: CallOptions): Promise<number> {
    const decider = await this.decider();
    const index = await confirmMajority(decider, options);
    if (await this.untilApplied(decider, index, options)) return index;
    throw new WnError('no_quorum', 'the newest decisions haven’t reached this anchor yet', {
      safe: 'nothing was changed',
      hint: 'try again later',
    });
  }

  async waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    return (await this.decider()).waitForEntry(after, options);
  }

  async waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    return (await this.decider()).waitInQueue(waiter, options);
  }

  async records(after: number, options: CallOptions): Promise<readonly Uint8Array[]> {
    return (await this.decider()).records(after, options);
  }

  async status(options: CallOptions): Promise<GroupStatus> {
    return (await this.decider()).status(options);
  }

  async attest(inquiry: FreshnessInquiry, options: CallOptions): Promise<readonly Attestation[]> {
    return (await this.decider()).attest(inquiry, options);
  }

  /** Chooses again for each call, because the anchor can gain or lose its vote at any time. */
  private async decider(): Promise<Decider> {
    const { repository } = this.live;
    const voter = await this.voters.of(repository.replica.ws);
    if (voter !== null) return voter;
    const { configuration } = (await openLedger(repository.replica)).state;
    if (voterRemotes(repository, configuration).length > 0) return this.otherVoters;
    throw new WnError('no_quorum', 'this anchor doesn’t vote, and knows no anchor that does', {
      safe: 'nothing was changed',
      hint: say`to see who decides: ${wn('anchors status')}; to let this anchor vote: ${wn('anchors add', ['ADDRESS'])}`,
    });
  }

  /** A voter updates the replica in the background, but the guest reads the outcome there next. */
  private async untilApplied(
    decider: Decider,
    index: number,
    { timeoutMs }: CallOptions,
  ): Promise<boolean> {
    if (!(decider instanceof Voter)) return true;
    const { context, repository } = this.live;
    const untilMs = context.clock.monotonicMs() + timeoutMs;
    await decider.untilWritten(index);
    while (context.clock.monotonicMs() < untilMs) {
      await decider.applyEntries();
      if (await this.live.read(() => repository.replica.strong.index >= index)) return true;
      await sleep(context.clock, APPLIED_CHECK_MS);
    }
    return false;
  }
}

/** Returns the ledger's last index. Throws `no_quorum`. */
async function confirmMajority(decider: Decider, options: CallOptions): Promise<number> {
  const timeoutMs = Math.min(options.timeoutMs, MAJORITY_WAIT_MS);
  return decider.refresh({ ...options, timeoutMs }).catch((cause: unknown) => {
    if (!hasCode(cause, 'no_quorum')) throw cause;
    throw new WnError('no_quorum', 'too few anchors answer to decide this', {
      safe: 'nothing was changed',
      hint: say`try again later; to see who answers: ${wn('anchors status')}`,
      cause,
    });
  });
}
