/** Selects the next job for a worker, and explains what the others wait for. */
import { hasLostWorker, isFinished, type Job } from './job.js';

/** The reason why a job can't start yet. */
export type WaitReason =
  | { readonly for: 'worker' }
  | { readonly for: 'time'; readonly untilMs: number }
  /** Another job that hasn't ended. */
  | { readonly for: 'end'; readonly name: string }
  | { readonly for: 'answer'; readonly question: string }
  | { readonly for: 'files'; readonly query: string }
  /** Another job that hasn't succeeded or doesn't exist. */
  | { readonly for: 'job'; readonly name: string };

/** Null if a worker can take the job now, or if it has ended. */
export function waitReason(
  job: Job,
  find: (name: string) => Job | null,
  nowMs: number,
): WaitReason | null {
  if (isFinished(job)) return null;
  if (job.claimed) return { for: 'worker' };
  if (hasLostWorker(job)) return null;
  const isEarly = job.dueMs !== null && job.dueMs > nowMs;
  if (job.state === 'waiting') return scriptWaitReason(job, isEarly);
  if (isEarly) return { for: 'time', untilMs: job.dueMs };
  for (const [name, id] of Object.entries(job.after)) {
    const before = find(name);
    if (before?.id !== id || before.state !== 'succeeded') return { for: 'job', name };
  }
  return null;
}

/** What a waiting script still waits for. Null once any one of its events has happened. */
function scriptWaitReason({ woken, wake, dueMs }: Job, isEarly: boolean): WaitReason | null {
  if (woken || (dueMs !== null && !isEarly)) return null;
  if (wake?.question != null) return { for: 'answer', question: wake.question };
  for (const name in wake?.jobs) return { for: 'end', name };
  const [query] = wake?.files ?? [];
  if (query !== undefined) return { for: 'files', query };
  return dueMs === null ? null : { for: 'time', untilMs: dueMs };
}

/** Jobs of a queue that a worker can take now, by priority and then by age. */
export function dueJobs(
  jobs: Iterable<Job>,
  find: (name: string) => Job | null,
  queue: string,
  nowMs: number,
): readonly Job[] {
  const due: Job[] = [];
  for (const job of jobs) {
    if (!isFinished(job) && job.queue === queue && waitReason(job, find, nowMs) === null)
      due.push(job);
  }
  return due.sort(
    (a, b) =>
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
