/**
 * A cache of the unfinished jobs and the jobs that they depend on. An update reads only
 * the jobs that have changed, because reading all of them is slow in a long queue.
 */
import { showId, type NodeId } from '../../core/model/ids.js';
import { isFinished, JOBS_FOLDER, type Job } from '../model/job.js';
import type { Replica } from '../../repo/replica.js';
import {
  findJob,
  hasJobEnded,
  isJobCancelled,
  jobNameOfNode,
  runnableJob,
  type LoadedJob,
} from '../client/load.js';

export class OpenJobCache {
  private readonly jobs = new Map<string, LoadedJob>();
  /** The known scripts that wait for a file or another job. */
  readonly waiting = new Map<string, LoadedJob>();
  private readonly names = new Map<NodeId, string>();
  /** The names of jobs that were read, or have ended, since `takeChanged` was last called. */
  private readonly changedNames = new Set<string>();

  constructor(private readonly replica: Replica) {}

  all(): Iterable<LoadedJob> {
    return this.jobs.values();
  }

  /** True if the job is still open and hasn't been read again since `found`. */
  has(found: LoadedJob): boolean {
    return this.jobs.get(found.job.name) === found;
  }

  /** Null unless the job is in the cache. */
  known(name: string): LoadedJob | null {
    return this.jobs.get(name) ?? null;
  }

  get waitingCount(): number {
    let count = 0;
    for (const { state } of this.runnable()) if (state === 'waiting') count += 1;
    return count;
  }

  get isEmpty(): boolean {
    return this.jobs.size === 0;
  }

  get hasChanges(): boolean {
    return this.changedNames.size > 0;
  }

  /** True if the changes include a job that the group has decided nothing about. */
  get hasNewJobs(): boolean {
    return [...this.changedNames].some((name) => this.jobs.get(name)?.decidedAt === null);
  }

  /** The jobs that were read since the last call. */
  takeChanged(): readonly LoadedJob[] {
    const names = [...this.changedNames];
    this.changedNames.clear();
    return names.flatMap((name) => this.jobs.get(name) ?? []);
  }

  /** The earliest future time at which a retry or a sleeping script is due. Infinity if none is. */
  nextDueMs(nowMs: number): number {
    let next = Infinity;
    for (const { job } of this.jobs.values()) {
      if (job.dueMs !== null && job.dueMs > nowMs && job.dueMs < next) next = job.dueMs;
    }
    return next;
  }

  /** Yields the jobs that workers may run. */
  *runnable(): Generator<Job> {
    for (const { job, refusal } of this.jobs.values()) if (refusal === null) yield job;
  }

  /** Finds jobs that have ended, too. Null for one that workers may not run. */
  readonly findRunnable = (name: string): Job | null => runnableJob(this.find(name));

  /**
   * Finds a job. Caches ended jobs too, since each search checks the dependencies of queued jobs.
   */
  find(name: string): LoadedJob | null {
    const known = this.jobs.get(name);
    if (known !== undefined) return known;
    const found = findJob(this.replica, name);
    if (found !== null) this.remember(found);
    return found;
  }

  /** The worknodes of all known jobs, and of all files in the jobs' folder. */
  allNodes(): readonly NodeId[] {
    const files = this.replica.view.children(JOBS_FOLDER) ?? [];
    return [...new Set([...this.names.keys(), ...files.map(({ node }) => node)])];
  }

  /** Reads the jobs among worknodes that have changed, except those that are running here. */
  readChanged(changed: Iterable<NodeId>, isRunning: (name: string) => boolean): void {
    const names = new Set<string>();
    const gone = new Set<string>();
    const cancelled = new Set<string>();
    for (const node of changed) {
      if (isJobCancelled(this.replica, node)) cancelled.add(showId(node));
      const before = this.names.get(node);
      if (before !== undefined && isRunning(before)) continue;
      if (before !== undefined && hasJobEnded(this.replica, node)) {
        this.forget(before);
        gone.add(before);
        continue;
      }
      const name = jobNameOfNode(this.replica, node);
      if (before !== undefined && before !== name) {
        this.forget(before);
        gone.add(before);
      }
      if (name !== null) (hasJobEnded(this.replica, node) ? gone : names).add(name);
    }
    for (const name of gone) if (!isRunning(name)) this.changedNames.add(name);
    // A script that waits for another job resumes when that job ends.
    for (const [name, { job }] of this.waiting) {
      for (const other in job.wake?.jobs) if (names.has(other) || gone.has(other)) names.add(name);
    }
    // A cancellation leaves children queued if it was interrupted, or came from an earlier version.
    for (const [name, { job }] of cancelled.size === 0 ? [] : this.jobs) {
      if (job.state === 'queued' && cancelled.has(job.parent?.id ?? '')) names.add(name);
    }
    for (const name of names) if (!isRunning(name)) this.read(name);
  }

  /** Reads one job again. Null if it is gone. */
  read(name: string): LoadedJob | null {
    const found = findJob(this.replica, name);
    if (found === null) this.forget(name);
    else this.put(found);
    return found;
  }

  put(found: LoadedJob): void {
    if (isFinished(found.job)) this.forget(found.job.name);
    else this.remember(found);
  }

  private remember(found: LoadedJob): void {
    const { name, wake } = found.job;
    this.changedNames.add(name);
    // The name may have belonged to a job that was deleted.
    this.names.delete(this.jobs.get(name)?.node ?? '');
    this.jobs.set(name, found);
    this.names.set(found.node, name);
    if (wake !== null && wake.files.length + Object.keys(wake.jobs).length > 0) {
      this.waiting.set(name, found);
    } else this.waiting.delete(name);
  }

  private forget(name: string): void {
    this.changedNames.add(name);
    const known = this.jobs.get(name);
    if (known === undefined) return;
    this.names.delete(known.node);
    this.jobs.delete(name);
    this.waiting.delete(name);
    for (const before in known.job.after) {
      const ended = this.jobs.get(before);
      if (ended !== undefined && isFinished(ended.job)) this.forget(before);
    }
  }
}
