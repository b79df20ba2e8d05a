/**
 * `wn leave`: revokes this device's rights, then tells the remotes. Can be repeated until all
 * remotes know.
 */
import type { Context } from '../workspace/context.js';
import type { ResultWithExitCode } from '../workspace/outcome.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { synchronise } from '../sync/synchronise.js';
import type { SyncResult } from '../sync/types.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { retireOwnDevice } from './revoke.js';

export async function leaveWorkspace(
  context: Context,
  force: boolean,
  /** Returns a note on what `wn up` has done, if the workspace was up. */
  endBackgroundSync: (context: Context, repository: Repository) => Promise<string | null>,
): Promise<SyncResult | ResultWithExitCode<SyncResult>> {
  const repository = await openCurrentRepository(context);
  const { replica } = repository;
  if (replica.author.held.length > 0) await retireOwnDevice(context, repository, force);
  const upNote = await endBackgroundSync(context, repository);
  // A remote that already knows refuses this device, so it isn't asked again.
  const remotes = await remoteStatuses(replica);
  const unaware = remotes.filter(({ ahead }) => ahead > 0);
  if (unaware.length === 0) {
    const note =
      remotes.length > 0
        ? 'all remotes know already that this device has left'
        : (upNote ?? NO_REMOTE);
    const nothing = { remotes: [], merged: [], waiting: [], unwritten: [], refused: [] };
    return { ...nothing, applied: 0, conflicts: countConflicts(replica), note };
  }
  return synchronise(context, {
    mode: 'push',
    remotes: unaware.map(({ name }) => name),
    lan: false,
    commit: null,
    failOnConflict: false,
    retryMs: 0,
    tolerateMs: 0,
  });
}

const NO_REMOTE =
  'this copy has no remote to tell; the others hear of it when they sync with this copy';
