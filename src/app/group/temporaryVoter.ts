/**
 * Votes for a member that isn't a server, such as the founder while it adds the first anchor. Its
 * voter runs only for the length of a call, or of a command that makes several calls.
 */
import { DeciderWrapper, type CallOptions } from '../../consensus/driver/decider.js';
import { STRONG_HANDOVER_MS, STRONG_TICK_MS } from '../../consensus/limits.js';
import { isJoint, membersOf } from '../../consensus/strong/configuration.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import type { Replica } from '../../repo/replica.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { connectAtAnyAddress, connectToMember, probeMember } from './callMember.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { ownGroupMember } from './membership.js';
import type { RemoteDecider } from './remote.js';
import { Voter } from './voter.js';
import { VoterCommits } from './voterCommits.js';

/**
 * A decider that starts a voter for each call. It passes `status` on to the other members, because
 * a voter that has just started doesn't know the group's state.
 */
export class TemporaryVoter extends DeciderWrapper {
  private voter: Voter | null = null;

  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    private readonly remote: RemoteDecider,
    private readonly shared: SharedReplica,
  ) {
    super(remote);
  }

  override submit(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    return this.withVoter(
      (voter) => voter.submitOwn(requests, options),
      () => this.next.submit(requests, options),
    );
  }

  override refresh(options: CallOptions): Promise<number> {
    return this.withVoter(
      (voter) => voter.refresh(options),
      () => this.next.refresh(options),
    );
  }

  override attest(
    inquiry: FreshnessInquiry,
    options: CallOptions,
  ): Promise<readonly Attestation[]> {
    return this.withVoter(
      async (voter) => this.remote.attest(inquiry, options, await voter.attest(inquiry, options)),
      () => this.next.attest(inquiry, options),
    );
  }

  get isRunning(): boolean {
    return this.voter !== null;
  }

  /**
   * Runs `work` while this repository votes, or `otherwise` if it isn't a member. Calls made within
   * `work` use the same voter.
   */
  async withVoter<T>(work: (voter: Voter) => Promise<T>, otherwise: () => Promise<T>): Promise<T> {
    if (this.voter !== null) return work(this.voter);
    let fail: (error: unknown) => void = () => undefined;
    const failure = new Promise<never>((_, reject) => (fail = reject));
    // The voter can fail while nothing awaits this promise.
    failure.catch(() => undefined);
    const voter = await this.start(fail);
    if (voter === null) return otherwise();
    try {
      return await Promise.race([this.workAndLinger(voter, work), failure]);
    } finally {
      await voter.stop();
    }
  }

  /** Null if this repository isn't a member, or can't sign as one. */
  private async start(fail: (error: WnError) => void): Promise<Voter | null> {
    const { context, copy } = this;
    const { replica, signer } = copy.repository;
    const { configuration } = (await copy.open()).state;
    if ((await ownGroupMember(replica, configuration)) === null) return null;
    const key = await signer();
    // Another user's folder may be open here without its key, and so can't sign votes.
    if (key.publicKey !== replica.device) return null;
    await copy.flushBatch();
    return Voter.start({
      replica,
      write: (work) => copy.write(work),
      commits: new VoterCommits(context, this.shared),
      signer: key,
      lockTimeoutMs: context.lockTimeoutMs,
      dial: (to) => connectAtAnyAddress(context, replica, to),
      dialGroup: (to, signal) => connectToMember(context, replica, to, 'group', { signal }),
      left: () => undefined,
      failed: (error) =>
        fail(error instanceof WnError ? error : new WnError('internal', String(error))),
    });
  }

  private async workAndLinger<T>(voter: Voter, work: (voter: Voter) => Promise<T>): Promise<T> {
    const { index } = voter.ledger.state.configuration;
    // Stays set if the voter fails, so that the abandoned `work` can't start another.
    this.voter = voter;
    try {
      const result = await work(voter);
      await waitUntilMembersKnowChange(this.context, this.copy.repository.replica, voter, index);
      return result;
    } finally {
      this.voter = null;
    }
  }
}

/**
 * Keeps the voter running until the other members know of a change of membership. They can't call
 * this voter afterwards, and it may be the only one with the entries that they need. Doesn't wait
 * for members that can't be reached. `startIndex` is the index of the configuration at the start.
 */
export async function waitUntilMembersKnowChange(
  context: Context,
  replica: Replica,
  voter: Voter,
  startIndex: number,
): Promise<void> {
  const { clock } = replica.ports;
  const untilMs = clock.monotonicMs() + STRONG_HANDOVER_MS;
  for (;;) {
    const { configuration } = voter.ledger.state;
    const { index, learners } = configuration;
    const isStable = !isJoint(configuration);
    if (isStable && index === startIndex && learners.length === 0) return;
    const leftMs = untilMs - clock.monotonicMs();
    if (leftMs <= 0) return;
    const timeout = new AbortController();
    const cancel = clock.after(leftMs, () => timeout.abort());
    const probes = membersOf(configuration).map((member) =>
      probeMember(context, replica, member, leftMs, { signal: timeout.signal }),
    );
    const answers = (await Promise.all(probes).finally(cancel)).filter((one) => one !== null);
    if (isStable && answers.every((one) => one !== 'voteless' && one.commit >= index)) return;
    await sleep(clock, STRONG_TICK_MS);
  }
}
