/** Updates a copy before a command reports a job's result, since a job may have been retried or replaced. */
import { ConsensusClient } from '../../app/group/client.js';
import { catchUpFully } from '../../app/remotes/catchUp.js';
import { currentRemotes } from '../../app/remotes/learnedRemotes.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { rethrowIfBug, type WnError } from '../../core/errors.js';

/**
 * Returns the group's error if this copy may still be stale. Some copies reach the group only through
 * a remote such as a shared folder, so a complete pull counts as an answer, too.
 */
export async function fetchJobResults(
  context: Context,
  repository: Repository,
): Promise<WnError | null> {
  // The group has the results, but only a pull brings the files of new jobs.
  const gaps = await catchUpFully(context, repository, STRONG_TIMEOUT_MS);
  const error = await new ConsensusClient(context, repository)
    .refresh(STRONG_TIMEOUT_MS, { withoutRight: true })
    .catch(rethrowIfBug);
  if (error === undefined) return null;
  if (error.code === 'interrupted') throw error;
  const hasPulled = gaps.length === 0 && (await currentRemotes(repository.replica)).length > 0;
  return hasPulled ? null : error;
}
