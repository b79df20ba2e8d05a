/** Selects the next job for a worker, and explains what the others wait for. */
import { hasLostWorker, isFinished, type Job, type TriggerSpec } from './job.js';

/** The reason why a job can't start yet. */
export type WaitReason =
  | { readonly for: 'worker' }
  | { readonly for: 'time'; readonly untilMs: number }
  /** Another job that hasn't ended. */
  | { readonly for: 'end'; readonly name: string }
  | { readonly for: 'answer'; readonly question: string }
  | { readonly for: 'trigger'; readonly trigger: TriggerSpec }
  | { readonly for: 'files'; readonly query: string }
  /** Another job that hasn't succeeded or doesn't exist. */
  | { readonly for: 'job'; readonly name: string };

export function triggerWaitText({ paths, daily }: TriggerSpec): string {
  if (daily !== null) return `for ${daily.time} ${daily.zone}`;
  return `for a change of ${paths.includes('') ? 'any file' : paths.join(', ')}`;
}

/** Null if a worker can take the job now, or if it has ended. */
export function waitReason(
  job: Job,
  find: (name: string) => Job | null,
  nowMs: number,
): WaitReason | null {
  if (job.failedBefore !== null) return null;
  for (const reason of waitReasons(job, find, nowMs)) return reason;
  return null;
}

/**
 * All that a job waits for. A queued job needs all of these. A waiting script resumes at the first
 * one that happens.
 */
export function* waitReasons(
  job: Job,
  find: (name: string) => Job | null,
  nowMs: number,
): Generator<WaitReason> {
  if (isFinished(job) || hasLostWorker(job)) return;
  const { wake, woken, dueMs } = job;
  if (job.trigger !== null) {
    if (!woken) yield { for: 'trigger', trigger: job.trigger };
    return;
  }
  const isEarly = dueMs !== null && dueMs > nowMs;
  if (job.claimed) {
    yield { for: 'worker' };
    if (wake?.question != null && !woken) yield { for: 'answer', question: wake.question };
    return;
  }
  if (job.state === 'waiting') {
    if (woken || (dueMs !== null && !isEarly)) return;
    if (wake?.question != null) yield { for: 'answer', question: wake.question };
    for (const name in wake?.jobs) yield { for: 'end', name };
    for (const query of wake?.files ?? []) yield { for: 'files', query };
  } else if (!job.isOrphaned) {
    for (const [name, id] of Object.entries(job.after)) {
      const before = find(name);
      if (before?.id !== id || before.state !== 'succeeded') yield { for: 'job', name };
    }
  }
  if (isEarly) yield { for: 'time', untilMs: dueMs };
}

/** A job that only has to be cancelled doesn't wait for a worker of its own queue. */
export function isForQueue(job: Job, queue: string): boolean {
  return job.queue === queue || job.failedBefore !== null;
}

/** Jobs of a queue that a worker can take now, by priority and then by age. */
export function dueJobs<T extends { readonly job: Job }>(
  jobs: readonly T[],
  find: (name: string) => Job | null,
  queue: string,
  nowMs: number,
): readonly T[] {
  return jobs
    .filter(
      ({ job }) =>
        isForQueue(job, queue) && !isFinished(job) && waitReason(job, find, nowMs) === null,
    )
    .sort(
      ({ job: a }, { job: b }) =>
        b.priority - a.priority || a.submittedMs - b.submittedMs || (a.name < b.name ? -1 : 1),
    );
}

/**
 * Shuffles the first `count` jobs within each priority, so that racing workers don't all pick the
 * same job. `below(n)` is a random number from 0 to n − 1.
 */
export function shuffleWithinPriority<T extends { readonly job: Pick<Job, 'priority'> }>(
  due: readonly T[],
  count: number,
  below: (n: number) => number,
): readonly T[] {
  const jobs = [...due];
  let first = 0;
  for (const [at, one] of due.slice(0, count).entries()) {
    if (one.job.priority !== due[first]?.job.priority) first = at;
    const other = first + below(at - first + 1);
    [jobs[at], jobs[other]] = [jobs[other]!, one];
  }
  return jobs;
}
