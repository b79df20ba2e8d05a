/** A job's turn to deploy: its claim on `deploy.md`, and the signals that may end the turn early. */
import { nullOn, WnError } from '../../core/errors.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';
import { createWorknode } from '../../tree/commit/edit.js';
import {
  renewClaim,
  requireOwnClaimedNode,
  releaseClaim,
  requireClaimedNode,
} from '../claims/claims.js';
import { CommandStop } from '../claims/commandStop.js';
import { pushAndReleaseClaim } from '../claims/handIn.js';
import { LeaseKeeper, type KeptClaim } from '../claims/keeper.js';
import { claimTask } from '../claims/wait.js';
import { ConsensusClient } from '../group/client.js';
import { claimOn, activeClaims } from '../group/requests/claimsHere.js';
import { StrongCommitter } from '../strong/strongCommit.js';
import { notice, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { withRepositoryAt } from '../workspace/repository.js';
import { LOCK_FILE } from '../../tree/follow/moveRecord.js';
import { deviceLabel } from '../results/authorship.js';
import { showDuration } from '../schedule/plan.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { liveOpsExceptText } from '../../repo/fold/api.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { isRunner } from '../../repo/introduction.js';

const LOCK_TEXT = 'Whoever has the claim on this file may deploy.';
/** The next job waits this long after a kill. */
const LEASE_MS = 2 * 60_000;
const TURN_WAIT_MS = 10 * 60_000;
/** GitHub kills a cancelled job after ten seconds, and the tags must be back by then. */
const TEST_STOP_MS = 1_000;

export class DeployTurn {
  /** For the steps that a signal or the loss of the claim may cut short. Moves use the usual context. */
  readonly stoppable: Context;
  /** The test that is running. */
  test: GuardedCommand | null = null;
  /** Set once another job may have the turn. */
  loss: WnError | null = null;
  private readonly stopped = new AbortController();
  private readonly signals: CommandStop;
  private keeper: LeaseKeeper | null = null;

  private constructor(
    private readonly group: ConsensusClient,
    readonly token: number,
    private readonly timeoutMs: number,
  ) {
    const { context } = group;
    const { interruption } = context;
    const passOn: GuardedCommand['passOn'] = (signal) => {
      this.stopped.abort();
      this.test?.passOn(signal, { withinMs: TEST_STOP_MS });
    };
    this.signals = new CommandStop(context, { passOn, kill: () => this.test?.kill() }, 0);
    this.stoppable = {
      ...context,
      interruption: {
        signal: AbortSignal.any([this.stopped.signal, interruption.signal]),
        reason: undefined,
        onInterrupt: (cleanup, graceMs) => interruption.onInterrupt(cleanup, graceMs),
        ignoreClosedOutput: () => interruption.ignoreClosedOutput(),
      },
    };
  }

  /** Uses the claim of `given` if that is on the lock file. Otherwise waits for a claim, and renews it. */
  static async take(
    group: ConsensusClient,
    given: number | undefined,
    timeoutMs: number,
  ): Promise<DeployTurn> {
    const { context, repository } = group;
    const { replica } = repository;
    if (given !== undefined) {
      // A job of a worker has the worker's token, and with a ticket it is another device.
      const require = isRunner(replica) ? requireClaimedNode : requireOwnClaimedNode;
      const node = await require(group, given, timeoutMs);
      if (claimOn(replica, node)?.owner === replica.device && hasBeenLockFile(replica, node))
        return new DeployTurn(group, given, timeoutMs);
    }
    const held = await claimLockFile(group, timeoutMs);
    const turn = new DeployTurn(group, held.claimed.token, timeoutMs);
    const terms = { leaseMs: LEASE_MS, timeoutMs, ...held };
    turn.keeper = new LeaseKeeper(context, turn.keptClaim(), terms, () => turn.lose());
    // That claim may have ended during the wait.
    if (given !== undefined) {
      await requireClaimedNode(group, given, timeoutMs).catch(async (error: unknown) => {
        await turn.end();
        throw error;
      });
    }
    return turn;
  }

  get isCancelled(): boolean {
    return this.signals.isRequested || this.group.context.interruption.reason !== undefined;
  }

  /** Throws `fenced`. */
  requireClaim(): void {
    if (this.loss !== null) throw this.loss;
  }

  /** Like `requireClaim`, and throws `interrupted` after a signal. */
  requireGoingOn(): void {
    this.requireClaim();
    if (this.isCancelled) throw interruptedError();
  }

  /** Sends this copy's commits to the voters, so that the next job gets them even if this one dies. */
  async handIn(): Promise<void> {
    const { group, token, timeoutMs } = this;
    const node = await requireOwnClaimedNode(group, token, timeoutMs);
    const { leaseMs } = claimOn(group.repository.replica, node)!;
    await renewClaim(group, token, { leaseMs, timeoutMs, handsIn: true });
  }

  /** Releases the claim. Its loss is no error here: each move has checked the claim itself. */
  async end(): Promise<void> {
    this.signals.commandEnded();
    try {
      await this.keeper?.end(this.isCancelled).catch(nullOn('fenced'));
    } finally {
      this.signals.close();
    }
  }

  private lose(): void {
    this.loss = new WnError('fenced', `the claim on ${LOCK_FILE} was lost`);
    this.stopped.abort();
    this.test?.stop('SIGTERM', TEST_STOP_MS);
  }

  private keptClaim(): KeptClaim {
    const { group, token } = this;
    const { context, repository } = group;
    return {
      // The job may be in the middle of a sync, so a renewal opens the copy as another process would.
      async renew(timeoutMs) {
        const sinceMs = context.clock.monotonicMs();
        const apart = { ...context, shared: { session: undefined } };
        await withRepositoryAt(apart, repository.location, (opened) =>
          renewClaim(new ConsensusClient(apart, opened), token, { leaseMs: LEASE_MS, timeoutMs }),
        );
        return sinceMs;
      },
      giveUp: async (timeoutMs) => void (await pushAndReleaseClaim(group, token, timeoutMs)),
      wasEndedHere: () => Promise.resolve(false),
    };
  }
}

/**
 * Scripts claim the lock file by its path, so a moved or deleted one is made again. But a job that has
 * claimed the former file still has the turn, and this waits for it.
 */
async function claimLockFile(
  group: ConsensusClient,
  timeoutMs: number,
): ReturnType<typeof claimTask> {
  const { replica } = group.repository;
  const lockNode = (): NodeId | undefined => replica.view.entry(LOCK_FILE)?.node;
  const claimedFormerLock = (): NodeId | undefined =>
    activeClaims(replica).find(({ node }) => node !== lockNode() && hasBeenLockFile(replica, node))
      ?.node;
  // The wait is for another job's claim, not for a group that is away. And this copy may not know that claim.
  await group.refresh(timeoutMs);
  for (;;) {
    const former = claimedFormerLock();
    if (former === undefined) await makeLockFile(group, timeoutMs);
    const node = former ?? lockNode()!;
    const held = await claimWhenOthersAreDone(group, node, timeoutMs);
    if (node === lockNode() && claimedFormerLock() === undefined) return held;
    await releaseClaim(group, held.claimed.token, timeoutMs);
  }
}

async function claimWhenOthersAreDone(
  group: ConsensusClient,
  node: NodeId,
  timeoutMs: number,
): ReturnType<typeof claimTask> {
  const { context, repository } = group;
  const { replica } = repository;
  const claim = claimOn(replica, node);
  if (claim !== null) {
    const [holder, lease] = [deviceLabel(replica, claim.owner), showDuration(claim.leaseMs)];
    await warnEvenIfQuiet(
      context,
      `waiting for the claim of ${holder} on ${lastKnownPath(replica.view, node)}; if that job was killed, its claim ends within ${lease}`,
    );
  }
  const warn = notice.bind(null, context);
  return claimTask(group, { node }, { leaseMs: LEASE_MS, timeoutMs, waitMs: TURN_WAIT_MS, warn });
}

function hasBeenLockFile(replica: Replica, node: NodeId): boolean {
  const isLockPlace = (place: { readonly parent: NodeId; readonly name: string } | null): boolean =>
    place?.parent === replica.root && place.name === LOCK_FILE;
  return (
    isLockPlace(replica.view.record(node).created) ||
    [...liveOpsExceptText(replica, node)].some(({ op }) => op.op === 'place' && isLockPlace(op))
  );
}

/** A strong commit makes the file, or two first jobs would each claim a file of their own. */
async function makeLockFile(group: ConsensusClient, timeoutMs: number): Promise<void> {
  const { replica, work } = group.repository;
  if (replica.view.entry(LOCK_FILE) !== null) return;
  const file = { path: LOCK_FILE, folder: false, type: null, assignments: [], body: LOCK_TEXT };
  const options = { expect: [], token: undefined, timeoutMs, skipsCheck: true };
  const committer = new StrongCommitter(group, options);
  try {
    await createWorknode(work, { ...file, message: null }, committer);
  } catch (error) {
    if (replica.view.entry(LOCK_FILE) === null) throw error;
  }
}
