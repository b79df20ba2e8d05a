/** Counts the jobs of each queue, for the metrics by which a scheduler starts workers. */
import type { QueueGauges } from '../../node/net/metrics.js';
import { isFinished, type Job } from '../model/job.js';
import { waitReason } from '../model/scheduling.js';
import type { OpenJobCache } from './openJobs.js';
import { DEFAULT_QUEUE } from '../client/parseSpec.js';

export class QueueCounter {
  /** The time since which each due job is due, by its id. */
  private dueSince = new Map<string, number>();

  /** Lists the default queue first, also if it is empty, so that its series never vanishes. */
  count(jobs: OpenJobCache, nowMs: number): readonly QueueGauges[] {
    const empty = (queue: string) => ({ queue, due: 0, running: 0, oldestDueMs: 0 });
    const queues = new Map([[DEFAULT_QUEUE, empty(DEFAULT_QUEUE)]]);
    const dueSince = new Map<string, number>();
    for (const { job } of jobs.runnable()) {
      if (isFinished(job)) continue;
      const gauges = queues.get(job.queue) ?? empty(job.queue);
      queues.set(job.queue, gauges);
      if (job.claimed) gauges.running += 1;
      if (waitReason(job, jobs.findRunnable, nowMs) !== null) continue;
      const sinceMs = this.dueSince.get(job.id) ?? knownDueTime(job, nowMs) ?? nowMs;
      dueSince.set(job.id, sinceMs);
      gauges.due += 1;
      gauges.oldestDueMs = Math.max(gauges.oldestDueMs, nowMs - sinceMs);
    }
    this.dueSince = dueSince;
    return [...queues.values()];
  }
}

/**
 * Null for a job that an event made due, such as an answer or a lost worker. Its age counts from
 * the first time that it was counted.
 */
function knownDueTime(job: Job, nowMs: number): number | null {
  if (job.dueMs !== null && job.dueMs <= nowMs) return job.dueMs;
  const isNew = job.state === 'queued' && job.attempt === 0 && Object.keys(job.after).length === 0;
  return isNew ? job.submittedMs : null;
}
