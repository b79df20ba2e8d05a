/** An owner who runs `wn up` may never run `wn sync`, so `wn up` leaves starting points, too. */
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { leaveStartingPointsIfDue } from '../remotes/startingPoints.js';
import { rethrowIfBug } from '../workspace/failure.js';

const CHECK_EVERY_MS = 5 * 60_000;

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
  await leaveStartingPointsIfDue(context, repository, synced, shared);
}
