/** Cancels a job with its descendants: the jobs that it submitted, and those that they submitted. */
import { firstFew } from '../../core/text/firstFew.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { changesForCancel, isFinished, type Job } from '../model/job.js';
import { changeWithRetries } from './control.js';
import type { JobRef } from './findByName.js';
import { findJob, loadJobs, type LoadedJob } from './load.js';
import { changeWithoutClaim } from './transitions.js';
import { isStoppedByFailure } from './stoppedJobs.js';

/** The most jobs that one request cancels. */
const JOBS_PER_REQUEST = 64;
/** Gives up after this many refused requests in a row. */
const CONFLICTS_MAX = 20;
/** An error names this many jobs, and counts the others. */
const NAMED_JOBS_MAX = 20;

export interface CancelledJob extends LoadedJob {
  /** The names of the jobs that were cancelled with it. */
  readonly descendants: readonly string[];
}

/** Returns the job after the change. Throws `conflict` if it has already ended in another way. */
export async function cancelJob(
  group: ConsensusClient,
  ref: JobRef,
  timeoutMs = STRONG_TIMEOUT_MS,
): Promise<CancelledJob> {
  let wake: Job['wake'] = null;
  const found = await changeWithRetries(group, ref, timeoutMs, (current, nowMs) => {
    const { job } = current;
    wake = job.wake;
    // A job that a failure has ended would otherwise come back with the retry of that failure.
    if (needsCancel(job) || isStoppedByFailure(group.repository.replica, current))
      return changesForCancel(job, nowMs);
    if (job.state === 'cancelled' || job.state === 'cancelling') return null;
    throw hasEndedError(job, openDescendants(group.repository.replica, job));
  });
  const reason = `${found.job.name} was cancelled`;
  const descendants = await cancelDescendants(group, { ...found.job, wake }, reason, timeoutMs);
  if (descendants.length > 0) await group.updateFiles();
  return { ...found, descendants };
}

function hasEndedError({ name, state }: Job, descendants: readonly string[]): WnError {
  const [first] = descendants;
  if (first === undefined) {
    return new WnError('conflict', `${name} has ended: ${state}`, {
      safe: 'nothing was changed',
      hint: say`see how: ${wn('job show', [name])}`,
    });
  }
  const names = firstFew(descendants, NAMED_JOBS_MAX);
  return new WnError(
    'conflict',
    `${name} has ended: ${state}; jobs that it submitted go on: ${names}`,
    {
      safe: 'nothing was changed',
      hint: say`cancel each of them: ${wn('job cancel', [first])}`,
      details: { descendants },
    },
  );
}

function needsCancel(job: Job): boolean {
  return !isFinished(job) && !(job.state === 'cancelling' && job.claimed);
}

/** Cancels the descendants that this copy knows, and returns their names. */
export async function cancelDescendants(
  group: ConsensusClient,
  ancestor: Job,
  reason: string,
  timeoutMs: number,
): Promise<readonly string[]> {
  const { replica } = group.repository;
  const read = <T>(work: () => T): Promise<T> => group.write(async () => work());
  const cancel = (job: Job) => changesForCancel(job, replica.ports.clock.wallMs(), reason);
  const cancelled = new Set<string>();
  let size = JOBS_PER_REQUEST;
  let conflicts = 0;
  // Searches again at the end, because a descendant may have submitted more jobs meanwhile.
  for (;;) {
    const names = (await read(() => openDescendants(replica, ancestor))).filter(
      (name) => !cancelled.has(name),
    );
    if (names.length === 0) return [...cancelled];
    while (names.length > 0) {
      const some = await read(() =>
        names.slice(0, size).flatMap((name) => findJob(replica, name) ?? []),
      );
      const open = some.filter(({ job }) => needsCancel(job));
      try {
        if (open.length > 0) await changeWithoutClaim(group, open, cancel, timeoutMs);
        for (const { job } of open) cancelled.add(job.name);
        names.splice(0, size);
        [size, conflicts] = [Math.min(2 * size, JOBS_PER_REQUEST), 0];
      } catch (error) {
        if (rethrowIfBug(error).code !== 'conflict' || ++conflicts === CONFLICTS_MAX) throw error;
        // Workers keep taking these jobs. A smaller request is less likely to meet one of them.
        size = Math.ceil(size / 4);
        await group.refresh(timeoutMs);
      }
    }
  }
}

/** Parents come before their children, so that no script resumes because its child has ended. */
function openDescendants(replica: Replica, ancestor: Job): readonly string[] {
  const open = [...loadJobs(replica, 'open')].map(({ job }) => job);
  // Earlier versions note no parent in a child. Only the script that waits for the child knows it.
  const waiters = new Map(
    [ancestor, ...open].flatMap((job) =>
      Object.values(job.wake?.jobs ?? {}).map((id) => [id, job] as const),
    ),
  );
  /** The generations between a job and the ancestor, by the job's id. Infinity for other jobs. */
  const depths = new Map([[ancestor.id, 0]]);
  const depthOf = (job: Job): number => {
    const line = new Set<string>();
    let above: Job | undefined = job;
    while (above !== undefined && !depths.has(above.id) && !line.has(above.id)) {
      line.add(above.id);
      const parent: Job['parent'] = above.parent ?? waiters.get(above.id) ?? null;
      above = parent === null ? undefined : findJob(replica, parent.name)?.job;
      if (above?.id !== parent?.id) above = undefined;
    }
    let depth = depths.get(above?.id ?? '') ?? Infinity;
    for (const id of [...line].reverse()) depths.set(id, ++depth);
    return depth;
  };
  return open
    .filter((job) => job.id !== ancestor.id && needsCancel(job))
    .map((job) => ({ name: job.name, depth: depthOf(job) }))
    .filter(({ depth }) => depth < Infinity)
    .sort((a, b) => a.depth - b.depth)
    .map(({ name }) => name);
}
