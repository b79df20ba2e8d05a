/**
 * A worker that gets its jobs from an anchor fetches neither the jobs of others nor its own results.
 * It leaves a mark in its copy, so that other commands there fetch them before they read anything.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { Storage } from '../../core/ports.js';
import { ConsensusClient } from '../../app/group/client.js';
import { voterRemotes } from '../../app/group/contacts.js';
import type { Context } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { ScannedItem } from '../../tree/scan/scan.js';
import { JOBS_FOLDER } from '../model/job.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { heldPath } from '../../tree/paths/holds.js';
import { withoutHeld } from '../../tree/scan/leftOut.js';

/** The folder with one lock file for each worker process. A free lock means that its worker ended. */
export const WORKER_LOCKS_FOLDER = 'workers';
const MARK = 'skipped-jobs';
/** A command goes on with the copy as it is if the anchors are silent for this long. */
const SILENCE_MS = 2_000;

export function markSkippedJobs(storage: Storage, hasSkipped: boolean): Promise<void> {
  return hasSkipped ? storage.replace(MARK, new Uint8Array([1])) : storage.remove(MARK);
}

/** Returns the repository, at once if it has no mark. Never fails for the network. */
export function withSkippedJobs(
  context: Context,
  repository: Repository,
): Repository | Promise<Repository> {
  if (repository.replica.ports.storage.readSync(MARK, 0, 1) === null) return repository;
  return fetchSkippedJobs(context, repository)
    .catch(rethrowIfBug)
    .then(() => repository);
}

async function isWorkerRunning(storage: Storage): Promise<boolean> {
  for (const lock of await storage.list(WORKER_LOCKS_FOLDER)) {
    const release = await storage.lock(lock);
    if (release === null) return true;
    release();
  }
  return false;
}

async function fetchSkippedJobs(context: Context, repository: Repository): Promise<void> {
  const { replica } = repository;
  // Once the workers are gone, one fetch is enough.
  if (!(await isWorkerRunning(replica.ports.storage)))
    await markSkippedJobs(replica.ports.storage, false);
  const group = new ConsensusClient(context, repository);
  const { configuration } = (await group.ledger()).state;
  for (const remote of voterRemotes(repository, configuration)) {
    const { shortfall } = await group.exchange(remote, 'pull', SILENCE_MS);
    if (shortfall instanceof WnError) continue;
    // A sync may lack the newest entries, such as the claim under which this command runs.
    await group.refresh(SILENCE_MS).catch(rethrowIfBug);
    if (replica.dirtyNodes().length > 0) await group.updateFiles();
    return;
  }
  holdBackEditsOfUnfetchedJobs(repository);
}

/** A commit would take the edited file of a job that this copy lacks for a new job. */
function holdBackEditsOfUnfetchedJobs(repository: Repository): void {
  repository.extraGuard = (state, found) => {
    const isUnfetched = ({ path }: ScannedItem): boolean => {
      const node = state.entries.get(path)?.node;
      return (
        node !== undefined &&
        path.startsWith(`${JOBS_FOLDER}/`) &&
        repository.replica.view.record(node).created === null
      );
    };
    const why = say`its job has not arrived here yet; commit it after: ${wn('sync')}`;
    const unfetched = found.modified.filter(isUnfetched);
    return withoutHeld(
      found,
      unfetched.map(({ path }) => heldPath('unfetched_job', path, why)),
    );
  };
}
