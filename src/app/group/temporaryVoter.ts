/**
 * Takes part in a group of several voters, from a repository that isn't a server. Its voter runs
 * only for the duration of a command.
 */
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { SharedReplica } from '../../sync/shared.js';
import type { Context } from '../workspace/context.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import type { GroupAccess } from './access.js';
import { callAnywhere } from './callMember.js';
import { linger } from './lingering.js';
import { memberHere } from './membership.js';
import type { RemoteAccess } from './remote.js';
import { Voter } from './voter.js';

export class MemberAccess implements GroupAccess {
  private voter: Voter | null = null;

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
    private readonly others: RemoteAccess,
  ) {}

  submit(
    requests: readonly SignedRequest[],
    timeoutMs: number,
  ): Promise<readonly Settled[] | null> {
    return this.voting((voter) => voter.settle(requests, timeoutMs));
  }

  read(timeoutMs: number): Promise<number | null> {
    return this.voting((voter) => voter.refresh({ timeoutMs }));
  }

  /** Leaves this to the others, because a voter that has just started knows nothing of them. */
  status(): Promise<null> {
    return Promise.resolve(null);
  }

  attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[] | null> {
    return this.voting(async (voter) =>
      this.others.attestWith(await voter.attest(inquiry, { timeoutMs }), inquiry, timeoutMs),
    );
  }

  get isVoting(): boolean {
    return this.voter !== null;
  }

  /**
   * Runs `work` while this repository votes. Returns null without running it if the repository isn't
   * a member. Questions within `work` use the same voter.
   */
  async voting<T>(work: (voter: Voter) => Promise<T>): Promise<T | null> {
    if (this.voter !== null) return work(this.voter);
    return whileVoting(this.context, this.repository, async (voter) => {
      this.voter = voter;
      const { index } = voter.ledger.state.configuration;
      try {
        const result = await work(voter);
        await linger(this.context, this.repository.replica, voter, index);
        return result;
      } finally {
        this.voter = null;
      }
    });
  }
}

/** Runs `work` with a voter of this repository. Null if the repository isn't a member. */
export async function whileVoting<T>(
  context: Context,
  { replica, signer }: Repository,
  work: (voter: Voter) => Promise<T>,
): Promise<T | null> {
  const { configuration } = (await openLedger(replica)).state;
  if ((await memberHere(replica, configuration)) === null) return null;
  const shared = new SharedReplica(replica, replica.ports.clock);
  let fail: (error: WnError) => void = () => undefined;
  const failure = new Promise<never>((_, reject) => (fail = reject));
  failure.catch(() => undefined);
  const voter = await Voter.start({
    ...{ shared, signer: await signer(), lockTimeoutMs: context.lockTimeoutMs },
    dial: (to) => callAnywhere(context, shared.replica, to),
    left: () => undefined,
    failed: (error) =>
      fail(error instanceof WnError ? error : new WnError('internal', String(error))),
  });
  if (voter === null) return null;
  try {
    return await Promise.race([work(voter), failure]);
  } finally {
    await voter.stop();
  }
}
