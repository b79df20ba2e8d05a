/** What `wn up` does in the background beside syncing: purges, starting points, and warnings. */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { sharedConsensusClient } from '../live/liveGroup.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import type { LiveProblem } from '../live/problems.js';
import type { PeerState } from '../live/upState.js';
import { remoteStatuses, countMissingCommits } from '../remotes/remotes.js';
import { leaveStartingPointsIfDue } from '../remotes/startingPoints.js';
import { purgeLateContent } from '../strong/latePurges.js';
import { notify } from '../trouble/notifications.js';
import { readPurgeNotices } from '../workspace/afterPurge.js';
import { rethrowIfBug } from '../../core/errors.js';

const CHANGE_DELAY_MS = 1_000;
const RETRY_MS = 60_000;

/** Shows the notices of purges, and does their second round. */
export function watchPurges(live: LiveWorkspace): void {
  const { context, repository } = live;
  // The notices stay for `wn sync` and `wn purge --status`, since a desktop may show nothing.
  const shown = new Set<string>();
  const task = live.start(async () => {
    if (repository.replica.purges.isEmpty) return undefined;
    try {
      await live.files.drain();
      for (const notice of readPurgeNotices(repository.replica)) {
        if (!shown.has(notice)) await notify(context, repository, notice);
        shown.add(notice);
      }
      await purgeLateContent(sharedConsensusClient(live), STRONG_TIMEOUT_MS);
      return undefined;
    } catch (error) {
      rethrowIfBug(error);
      return RETRY_MS;
    }
  });
  const unsubscribe = live.subscribe(() => task.schedule(CHANGE_DELAY_MS));
  live.signal.addEventListener('abort', unsubscribe);
}

const CHECK_EVERY_MS = 5 * 60_000;

/** An owner who runs `wn up` may never run `wn sync`, so `wn up` leaves starting points, too. */
export function leaveStartingPoints(live: LiveWorkspace): void {
  live.start(async () => {
    if (live.repository.replica.history.hasRunners) await leaveAtSynced(live).catch(rethrowIfBug);
    return CHECK_EVERY_MS;
  });
}

async function leaveAtSynced({
  context,
  repository,
  shared,
  problems,
}: LiveWorkspace): Promise<void> {
  const statuses = await shared.read(() => remoteStatuses(repository.replica));
  const failing = problems.subjectsOf('remote');
  const synced = repository.replica.config.remotes.filter(
    ({ name }) =>
      !failing.includes(name) &&
      statuses.some((status) => status.name === name && status.ahead + status.behind === 0),
  );
  await leaveStartingPointsIfDue(context, repository, synced, new UpkeepBudget('server'), shared);
}

/** Other devices are often off for a night. */
const UNSEEN_MS = 24 * 3_600_000;

/**
 * Notices that the changes of a copy without remotes stay on this device. One absent device is no
 * trouble, since an old phone may stay off for good. Remotes have problems of their own. Null if a
 * device was seen lately or has all commits, and if none was ever reached.
 */
export function isolationProblem(
  replica: Replica,
  peers: readonly PeerState[],
): LiveProblem | null {
  if (replica.config.remotes.length > 0 || peers.some(({ connected }) => connected)) return null;
  const nowMs = replica.ports.clock.wallMs();
  const [last] = peers.toSorted((a, b) => (b.lastSeenMs ?? 0) - (a.lastSeenMs ?? 0));
  if (last?.have == null || nowMs - (last.lastSeenMs ?? nowMs) < UNSEEN_MS) return null;
  if (countMissingCommits(replica, advertisedLogHeads(replica.history), last.have) === 0)
    return null;
  const name = replica.authority.deviceOf(last.device).name ?? 'the other device';
  const message = `${name} was last seen more than a day ago`;
  const hint = say`turn it on while this device is on; ${wn('status')} says why it isn’t reached`;
  return { kind: 'isolated', subject: '', message, hint, sinceMs: nowMs };
}
