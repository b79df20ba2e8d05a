/** The file whose claim gives a job its turn, and how a copy claims it. */
import { createWorknode } from '../../tree/commit/edit.js';
import {
  renewClaim,
  requireOwnClaimedNode,
  releaseClaim,
  requireClaimedNode,
} from '../claims/claims.js';
import { pushAndReleaseClaim } from '../claims/handIn.js';
import type { KeptClaim } from '../claims/keeper.js';
import { claimTask } from '../claims/wait.js';
import { ConsensusClient } from '../group/client.js';
import { claimOn, activeClaims } from '../group/requests/claimsHere.js';
import { StrongCommitter } from '../strong/strongCommit.js';
import { notice, warnEvenIfQuiet } from '../workspace/context.js';
import { withRepositoryAt } from '../workspace/repository.js';
import { LOCK_FILE } from '../../tree/follow/moveRecord.js';
import { deviceLabel } from '../results/authorship.js';
import { showDuration } from '../schedule/plan.js';
import type { NodeId, DeviceId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { liveOpsExceptText } from '../../repo/fold/api.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { isRunner } from '../../repo/introduction.js';
import { DeployTurn, TURN_TERMS } from './turn.js';

const LOCK_TEXT = 'Whoever has the claim on this file may deploy.';

/** Uses the claim of `given` if that is on the lock file. Otherwise waits for a claim, and renews it. */
export async function takeTurnInCopy(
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
    if (isOwnLock(replica, node, replica.device)) return new DeployTurn(context, given);
  }
  const held = await claimLockFile(group, timeoutMs);
  const turn = new DeployTurn(context, held.claimed.token);
  turn.keep(keptClaim(group, turn.token), { ...held, timeoutMs });
  // That claim may have ended during the wait.
  if (given !== undefined) {
    await requireClaimedNode(group, given, timeoutMs).catch(async (error: unknown) => {
      await turn.end();
      throw error;
    });
  }
  return turn;
}

export function isOwnLock(replica: Replica, node: NodeId, device: DeviceId): boolean {
  return claimOn(replica, node)?.owner === device && hasBeenLockFile(replica, node);
}

export function lockNodeOf({ view }: Replica): NodeId | undefined {
  return view.entry(LOCK_FILE)?.node;
}

/** A lock file that was moved or deleted while a job has its claim. */
export function claimedFormerLock(replica: Replica): NodeId | undefined {
  return activeClaims(replica).find(
    ({ node }) => node !== lockNodeOf(replica) && hasBeenLockFile(replica, node),
  )?.node;
}

/** Null if nobody has the claim. */
export function waitingText(replica: Replica, node: NodeId): string | null {
  const claim = claimOn(replica, node);
  if (claim === null) return null;
  const [holder, lease] = [deviceLabel(replica, claim.owner), showDuration(claim.leaseMs)];
  return `waiting for the claim of ${holder} on ${lastKnownPath(replica.view, node)}; if that job was killed, its claim ends within ${lease}`;
}

function keptClaim(group: ConsensusClient, token: number): KeptClaim {
  const { context, repository } = group;
  return {
    // The job may be in the middle of a sync, so a renewal opens the copy as another process would.
    async renew(timeoutMs) {
      const sinceMs = context.clock.monotonicMs();
      const apart = { ...context, shared: { session: undefined } };
      await withRepositoryAt(apart, repository.location, (opened) =>
        renewClaim(new ConsensusClient(apart, opened), token, {
          leaseMs: TURN_TERMS.leaseMs,
          timeoutMs,
        }),
      );
      return sinceMs;
    },
    giveUp: async (timeoutMs) => void (await pushAndReleaseClaim(group, token, timeoutMs)),
    wasEndedHere: () => Promise.resolve(false),
  };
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
  // The wait is for another job's claim, not for a group that is away. And this copy may not know that claim.
  await group.refresh(timeoutMs);
  for (;;) {
    const former = claimedFormerLock(replica);
    if (former === undefined) await makeLockFile(group, timeoutMs);
    const node = former ?? lockNodeOf(replica)!;
    const held = await claimWhenOthersAreDone(group, node, timeoutMs);
    if (node === lockNodeOf(replica) && claimedFormerLock(replica) === undefined) return held;
    await releaseClaim(group, held.claimed.token, timeoutMs);
  }
}

async function claimWhenOthersAreDone(
  group: ConsensusClient,
  node: NodeId,
  timeoutMs: number,
): ReturnType<typeof claimTask> {
  const { context, repository } = group;
  const waiting = waitingText(repository.replica, node);
  if (waiting !== null) await warnEvenIfQuiet(context, waiting);
  const warn = notice.bind(null, context);
  return claimTask(group, { node }, { ...TURN_TERMS, timeoutMs, warn });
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
