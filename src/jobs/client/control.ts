/** Lists jobs, cancels them and retries them. */
import { WnError } from '../../core/errors.js';
import { hlcFromMs, showTime } from '../../core/model/hlc.js';
import { again, cancelling, isLost, isOver, type Changes, type Job } from '../model/job.js';
import { waitOf, type Wait } from '../model/next.js';
import type { Replica } from '../../repo/replica.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import type { ConsensusClient } from '../../app/group/client.js';
import { change } from './transitions.js';
import { findJob, jobNamed, jobsIn, type FoundJob } from './load.js';
import { checkMayRun } from './submit.js';

export interface JobResult {
  readonly job: string;
  readonly path: string;
  readonly state: Job['state'];
  /** Another reason to wait than a missing worker, or the reason why no worker will run it. */
  readonly waits?: string;
  readonly attempt: number;
  readonly command: readonly string[];
  readonly queue: string;
  readonly priority: number;
}

/** Newest first. */
export function shownJobs(replica: Replica, nowMs: number): readonly JobResult[] {
  const jobs = new Map([...jobsIn(replica)].map((found) => [found.job.name, found]));
  const newestFirst = [...jobs.values()].sort(
    ({ job: a }, { job: b }) => b.submittedMs - a.submittedMs || (a.name < b.name ? -1 : 1),
  );
  return newestFirst.map((found) => shown(found, (name) => jobs.get(name), nowMs));
}

export function shownJob(replica: Replica, name: string, nowMs: number): JobResult {
  return shown(jobNamed(replica, name), (other) => findJob(replica, other), nowMs);
}

function shown(
  { job, path, fault }: FoundJob,
  find: (name: string) => FoundJob | null | undefined,
  nowMs: number,
): JobResult {
  const { name, state, attempt, command, queue, priority } = job;
  const sound = (other: string): Job | null => {
    const found = find(other);
    return found?.fault === null ? found.job : null;
  };
  const waits = isOver(job) ? null : (fault ?? waitText(waitOf(job, sound, nowMs)));
  return {
    ...{ job: name, path, state, ...(waits !== null && { waits }) },
    ...{ attempt, command, queue, priority },
  };
}

function waitText(wait: Wait | null): string | null {
  switch (wait?.for) {
    case 'time':
      return `until ${showTime(hlcFromMs(wait.untilMs))}`;
    case 'job':
      return `for ${wait.name} to succeed`;
    case 'end':
      return `for ${wait.name} to end`;
    case 'answer':
      return `for an answer: ${wait.question}`;
    case 'files':
      return `for a file: ${wait.query}`;
    case 'worker':
    case undefined:
      return null;
  }
}

/** Returns the job after the change. Throws `conflict` if it has already ended in another way. */
export async function cancel(
  group: ConsensusClient,
  name: string,
  timeoutMs: number,
): Promise<FoundJob> {
  return steer(group, name, timeoutMs, ({ job }, nowMs) => {
    if (job.state === 'cancelled' || (job.state === 'cancelling' && job.claimed)) return null;
    if (!isOver(job)) return cancelling(job, nowMs);
    throw new WnError('conflict', `${name} has ended: ${job.state}`, {
      hint: `nothing was changed; see how: wn job show ${name}`,
    });
  });
}

/** Throws `denied` without the `execute` right, `conflict` if the job is waiting or running. */
export async function retry(
  group: ConsensusClient,
  name: string,
  timeoutMs: number,
): Promise<FoundJob> {
  checkMayRun(group.repository.replica);
  return steer(group, name, timeoutMs, ({ job, fault }) => {
    if (isOver(job) || isLost(job) || (fault !== null && !job.claimed)) return again();
    throw new WnError('conflict', `${name} has not ended: ${job.state}`, {
      hint: `nothing was changed; end it first: wn job cancel ${name}`,
    });
  });
}

const TRIES_MAX = 5;

/** Reads the job again and retries if somebody else changed it at the same time. */
async function steer(
  group: ConsensusClient,
  name: string,
  timeoutMs: number,
  decide: (found: FoundJob, nowMs: number) => Changes | null,
): Promise<FoundJob> {
  const { replica } = group.repository;
  for (let tries = 1; ; tries++) {
    await group.refresh(timeoutMs);
    const found = jobNamed(replica, name);
    const changes = decide(found, replica.ports.clock.wallMs());
    if (changes === null) return found;
    try {
      await change(group, found, changes, timeoutMs);
      await group.updateFiles();
      return jobNamed(replica, name);
    } catch (error) {
      if (rethrowIfBug(error).code !== 'conflict' || tries === TRIES_MAX) throw error;
    }
  }
}
