/** Brings back the jobs that were cancelled because a job in their `--after` had failed. */
import type { ConsensusClient } from '../../app/group/client.js';
import { pushTo } from '../../core/collections.js';
import { rethrowIfBug } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import { changesForRetry, STOPPED_BY_FIELD } from '../model/job.js';
import { loadJobs, trustedField, whySubmissionIsRefused, type LoadedJob } from './load.js';
import { changeWithoutClaim } from './transitions.js';

const JOBS_PER_REQUEST = 64;
const CONFLICTS_MAX = 5;

export function isStoppedByFailure(replica: Replica, { node, job }: LoadedJob): boolean {
  return job.state === 'cancelled' && trustedField(replica, node, STOPPED_BY_FIELD) !== null;
}

/** Call it once `retried` is queued. Returns the names of the jobs that wait again. */
export async function queueStoppedJobs(
  group: ConsensusClient,
  retried: LoadedJob,
  timeoutMs: number,
): Promise<readonly string[]> {
  const { replica } = group.repository;
  const names: string[] = [];
  const queued = new Set([retried.job.id]);
  // Searches again at the end, because a worker may have cancelled one more job meanwhile.
  for (let conflicts = 0; ;) {
    const stopped = await group.write(async () => stoppedAfter(replica, queued));
    if (stopped.length === 0) return names;
    try {
      while (stopped.length > 0) {
        const some = stopped.splice(0, JOBS_PER_REQUEST);
        await changeWithoutClaim(group, some, changesForRetry, timeoutMs);
        for (const { job } of some) queued.add(job.id);
        names.push(...some.map(({ job }) => job.name));
      }
    } catch (error) {
      if (rethrowIfBug(error).code !== 'conflict' || ++conflicts === CONFLICTS_MAX) throw error;
      await group.refresh(timeoutMs);
    }
  }
}

/** A job comes after those that it waits for. One that also waits for another failed job stays cancelled. */
function stoppedAfter(replica: Replica, queued: ReadonlySet<string>): LoadedJob[] {
  const all = new Map(loadJobs(replica).map((found) => [found.job.id, found]));
  const followers = new Map<string, LoadedJob[]>();
  for (const found of all.values())
    if (isStoppedByFailure(replica, found) && whySubmissionIsRefused(replica, found) === null)
      for (const id of Object.values(found.job.after)) pushTo(followers, id, found);
  const goOn = new Set(queued);
  const isInTheWay = (id: string): boolean =>
    !goOn.has(id) && ['failed', 'cancelled', 'quarantined'].includes(all.get(id)?.job.state ?? '');
  // The loop also visits the ids that it adds.
  for (const id of goOn)
    for (const { job } of followers.get(id) ?? [])
      if (!Object.values(job.after).some(isInTheWay)) goOn.add(job.id);
  return [...goOn.difference(queued)].map((id) => all.get(id)!);
}
