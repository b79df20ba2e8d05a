/** Hands a holder's work to the group, so that the next holder gets it. `earlierWork.ts` fetches it. */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { targetOf } from '../../core/model/op.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { commitsBeyond, frontierNow, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { ConsensusClient } from '../group/client.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { pushChangesOfFile } from '../remotes/catchUp.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Repository } from '../workspace/repository.js';
import { releaseClaim, renewClaim, requireClaimedNode } from './claims.js';
import { skipTask } from './skippedTasks.js';
import type { SharedReplica } from '../../sync/shared.js';

/**
 * True if this device has changed files in commits that no request has named. Leaves out commits that
 * change no file, such as the one with a strong commit's message.
 */
export function hasWorkToHandIn({ history, fold, device, strong }: Replica): boolean {
  const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  for (const ref of commitsBeyond(history, new Map(own), strong.handedIn.frontier)) {
    const groups = fold.groups.of(history.commit(ref));
    if (groups.some((group) => group?.ops.some((op) => targetOf(op) !== null))) return true;
  }
  return false;
}

/**
 * Returns a function that sends the changes which this process has committed since this call. Another
 * process, such as a worker, may commit in the same copy after the claim's end, and that is no failure.
 */
export function prepareHandIn(
  group: ConsensusClient,
  token: number,
  timeoutMs: number,
): () => Promise<void> {
  const { author } = group.repository.replica;
  const before = author.lastChange;
  return async () => {
    const last = author.lastChange;
    if (last !== null && last !== before) await handInCommits(group, last, token, timeoutMs);
  };
}

/**
 * Sends the commits up to `last`, which were made under a claim, with a renewal. Throws `partly` if that
 * fails, even if the claim has ended meanwhile: `fenced` would tell a script that nothing was changed.
 */
async function handInCommits(
  group: ConsensusClient,
  last: CommitRef,
  token: number,
  timeoutMs: number,
): Promise<void> {
  const { replica } = group.repository;
  // The repair of a fork may have moved the commits to another log.
  const isHandedIn = (): boolean =>
    (replica.author.log === last.log && replica.strong.handedIn.seqOf(last.log) >= last.seq) ||
    !hasWorkToHandIn(replica);
  if (isHandedIn()) return;
  try {
    const held = claimOn(replica, await requireClaimedNode(group, token, timeoutMs));
    await renewClaim(group, token, { leaseMs: held!.leaseMs, timeoutMs, handsIn: true });
  } catch (error) {
    const { code, message } = rethrowIfBug(error);
    // The group may have accepted the renewal before the claim ended.
    if (code === 'fenced' && isHandedIn()) return;
    const next =
      code === 'fenced'
        ? say`the next holder may have begun without the commit; to send it anyway: ${wn('sync', { token: null })}`
        : say`to send the commit: ${wn('renew', { token })}`;
    throw new WnError('partly', `the commit is made, but not handed in: ${message}`, {
      hint: say`don’t repeat the command; ${next}`,
      cause: error,
    });
  }
}

interface ReleaseOptions {
  /** The next claim of a query prefers other tasks. */
  readonly skip?: boolean;
  /** Set if others in this process share the replica. */
  readonly shared?: SharedReplica;
}

/**
 * Releases a claim. The release brings this copy's commits to the group. This also pushes the task's
 * changes to the remotes, for members that only sync there; `isSent` is false if none has them.
 * Throws `fenced`.
 */
export async function pushAndReleaseClaim(
  group: ConsensusClient,
  token: number,
  timeoutMs: number,
  { skip = false, shared }: ReleaseOptions = {},
): Promise<{ readonly path: string; readonly token: number; readonly isSent: boolean }> {
  const { context, repository } = group;
  // The claim's command has committed in another process.
  if (shared === undefined) repository.replica.catchUp();
  else await shared.poll();
  const node = await requireClaimedNode(group, token, timeoutMs);
  const path = lastKnownPath(repository.replica.view, node);
  if (skip) await skipTask(repository, node);
  // A storage that decides gets the commits with the release, in one push. A guest's host syncs for it.
  const isSent =
    repository.replica.strong.storage !== null ||
    repository.hostDecider !== null ||
    (await pushChangesOfFile(context, repository, path, timeoutMs / 2, shared));
  return { ...(await releaseClaim(group, token, timeoutMs)), isSent };
}

/**
 * The paths whose uncommitted changes the next holder won't see. Of new files, lists only those at
 * or below the claimed path, and those that `isOwn` accepts, since others are often unrelated.
 */
export async function uncommittedWork(
  { work }: Repository,
  claimed: string,
  isOwn: (path: string) => boolean = () => false,
): Promise<string[]> {
  // The claim is released already, so a folder that can't be read must not fail the command.
  const status = await work.status().catch(rethrowIfBug);
  if (status instanceof WnError) return [];
  return status.changes
    .filter(
      ({ path, change }) => change !== 'added' || matchesPathFilter(path, [claimed]) || isOwn(path),
    )
    .map(({ path }) => path);
}

const PATHS_SHOWN = 3;

export function uncommittedWorkText(paths: readonly string[]): UserText {
  return say`your uncommitted changes to ${firstFew(paths, PATHS_SHOWN)} stay behind, so the next holder won’t see them; to send them: ${wn('sync', { m: 'MESSAGE' })}`;
}
