/**
 * The jobs of a worker's queue: follows the changes in the repository, and tells which jobs are
 * due.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { randomBelow } from '../../core/retry.js';
import { isFinished, type Job } from '../model/job.js';
import { shuffleWithinPriority, isForQueue } from '../model/scheduling.js';
import { OpenJobs, type ChangedNodes, type OpenJobCache } from '../dispatch/openJobs.js';
import { hasJobStateChanged, type LoadedJob } from '../client/load.js';
import type { WorkerContext } from './workerContext.js';

/** Time for which a worker trusts what it has read about a job's rights. */
const RIGHTS_CACHE_MS = 1_000;
/** After losing a job to another worker, a worker picks jobs at random for this long. */
const SHUFFLE_AFTER_RACE_MS = 2_000;
/** When a worker picks at random, it chooses among this many of the most urgent jobs per slot. */
const CANDIDATES_PER_SLOT = 16;
/** The share of its time that a worker spends at most on sorting a long queue. */
const SORT_TIME_SHARE = 0.02;

/** The jobs that a worker takes. */
export interface JobSelection {
  readonly queue: string;
  readonly slots: number;
  /** The name of the only job to take, of any queue. */
  readonly job?: string | undefined;
}

export class JobQueue {
  private readonly open: OpenJobs;
  /** The open jobs of every queue. */
  readonly jobs: OpenJobCache;
  /** True if the repository may have changed since the last update. */
  private isStale = true;
  /** Jobs that this worker runs. It doesn't read them meanwhile. */
  private readonly running = new Set<string>();
  /** Jobs that this worker has finished since the last update. */
  private readonly finished: LoadedJob[] = [];
  /** No job is due before this time. Each change of a job sets it back to 0. */
  private quietUntilMs = 0;
  /** The due jobs of the last search, and the monotonic time of the next search in a long queue. */
  private lastDue: readonly LoadedJob[] = [];
  private nextSortMs = 0;
  /** Until this time, other workers probably want the same jobs. */
  private racingUntilMs = 0;

  constructor(
    private readonly worker: WorkerContext,
    private readonly selection: JobSelection,
  ) {
    this.open = new OpenJobs(worker.live.shared, (name) => this.running.has(name));
    this.jobs = this.open.cache;
  }

  /** Call this after the repository has changed. */
  markStale(): void {
    this.isStale = true;
  }

  /** Reads the jobs that have changed. Null if nothing has. */
  async update(): Promise<ChangedNodes | null> {
    const { open } = this;
    const needsReading = this.isStale || open.hasDueQueries;
    if (!needsReading && open.triggers.quietMs > 0) return null;
    this.isStale = false;
    const changed = needsReading ? await open.update(this.finished.splice(0)) : null;
    if (needsReading) await open.wakeFileWaiters();
    await open.triggers.wake();
    if (this.jobs.hasChanges) this.quietUntilMs = 0;
    return changed;
  }

  /**
   * The jobs that this worker could take now, the most urgent first. Null if none can be due yet.
   */
  async due(): Promise<readonly LoadedJob[] | null> {
    const nowMs = this.worker.context.clock.wallMs();
    if (nowMs < this.quietUntilMs) return null;
    return this.worker.live.read(() => this.sortedDueJobs(this.candidateCount, nowMs));
  }

  /**
   * Yields due jobs in the order in which to claim them, `size` at a time. The order is random
   * while other workers want the same jobs.
   */
  *batches(due: readonly LoadedJob[], size: number): Generator<readonly LoadedJob[]> {
    const { rng } = this.worker.repository.replica.ports;
    let first = due.slice(0, this.candidateCount);
    for (let next = this.candidateCount; first.length > 0; next += size) {
      const isRacing = this.worker.context.clock.wallMs() < this.racingUntilMs;
      const order = isRacing
        ? shuffleWithinPriority(first, this.candidateCount, (n) => randomBelow(rng, n))
        : first;
      yield order.slice(0, size);
      first = [...order.slice(size), ...due.slice(next, next + size)];
    }
  }

  private get candidateCount(): number {
    return CANDIDATES_PER_SLOT * this.selection.slots;
  }

  /**
   * The due jobs, most urgent first. Sorting a long queue is slow, so this may reuse the previous
   * result and check only its first `count` jobs again.
   */
  private sortedDueJobs(count: number, nowMs: number): readonly LoadedJob[] {
    const { clock } = this.worker.context;
    const startedMs = clock.monotonicMs();
    const first = this.lastDue.slice(0, count).filter((found) => this.jobs.has(found));
    if (this.lastDue.length > count && first.length > 0 && startedMs < this.nextSortMs) {
      return (this.lastDue = first.concat(this.lastDue.slice(count)));
    }
    this.lastDue = this.findDueJobs(nowMs).filter(({ job }) => !this.running.has(job.name));
    // Set synchronously with the search, so that this can't overwrite the reset by a later change.
    this.quietUntilMs = this.lastDue.length > 0 ? 0 : this.jobs.nextDueMs(nowMs);
    this.nextSortMs = startedMs + (clock.monotonicMs() - startedMs) / SORT_TIME_SHARE;
    return this.lastDue;
  }

  private findDueJobs(nowMs: number): readonly LoadedJob[] {
    const { queue, job: only } = this.selection;
    const named = only === undefined ? null : this.jobs.findRunnable(only);
    return this.open.due(named?.queue ?? queue, nowMs).filter(({ job }) => this.isSelected(job));
  }

  private isSelected(job: Job): boolean {
    const { job: only } = this.selection;
    return only === undefined ? isForQueue(job, this.selection.queue) : job.name === only;
  }

  /** The time until a trigger may become due. */
  get triggersQuietMs(): number {
    return this.open.triggers.quietMs;
  }

  /** The time until a job becomes due. 0 if some may be due now. */
  get quietMs(): number {
    return Math.max(0, this.quietUntilMs - this.worker.context.clock.wallMs());
  }

  get dueCount(): number {
    return this.findDueJobs(this.worker.context.clock.wallMs()).length;
  }

  /**
   * Checks the rights again before a job starts, since it may have waited for long. Its submitter
   * needs the right, and so do the authors of the results that it waited for.
   */
  async mayStart(found: LoadedJob): Promise<boolean> {
    const { live, repository } = this.worker;
    if (await live.read(() => hasJobStateChanged(repository.replica, found))) {
      await this.noteLostRace(found);
      return false;
    }
    const now = await this.readIfStale(found);
    if (now === null || whyNotRunnableHere(repository.replica, now) !== null) return false;
    if (found.job.failedBefore !== null) return true;
    for (const name of Object.keys(now.job.after)) {
      const before = await live.read(() => this.jobs.find(name));
      if (before === null || (await this.readIfStale(before))?.refusal !== null) return false;
    }
    return true;
  }

  /**
   * Reads the job again if it was read over a second ago, because a right may have expired since.
   */
  private async readIfStale(found: LoadedJob): Promise<LoadedJob | null> {
    const isFresh = this.worker.context.clock.wallMs() - found.readMs < RIGHTS_CACHE_MS;
    return isFresh ? found : this.readAgain(found);
  }

  /** Null if the job is gone. */
  readAgain({ job }: LoadedJob): Promise<LoadedJob | null> {
    return this.worker.live.read(() => {
      this.quietUntilMs = 0;
      return this.jobs.read(job.name);
    });
  }

  /** Call this if somebody else has changed a job that this worker wanted. */
  async noteLostRace(found: LoadedJob): Promise<void> {
    this.racingUntilMs = this.worker.context.clock.wallMs() + SHUFFLE_AFTER_RACE_MS;
    await this.readAgain(found);
  }

  /** Call this once this worker has claimed a job. */
  noteStart(found: LoadedJob): void {
    this.running.add(found.job.name);
    this.jobs.put({ ...found, job: { ...found.job, state: 'running', wake: null, claimed: true } });
  }

  noteEnd(found: LoadedJob): void {
    // The queue reads a job that the leader offered like any other change.
    if (this.running.delete(found.job.name)) this.finished.push(found);
    this.isStale = true;
  }

  /** The jobs that were read since the last call, and that this worker refuses to run. */
  *refusedChanges(): Generator<readonly [job: Job, reason: string]> {
    for (const found of this.jobs.takeChanged()) {
      if (isFinished(found.job) || !this.isSelected(found.job)) continue;
      const refusal = whyNotRunnableHere(this.worker.repository.replica, found);
      if (refusal !== null) yield [found.job, refusal];
    }
  }
}

/**
 * Why this worker can't run the job: either no worker may, or this device may not claim it. `folder`
 * stands in for a job that this copy lacks.
 */
export function whyNotRunnableHere(
  { author }: Replica,
  { node, refusal }: LoadedJob,
  folder?: NodeId,
): string | null {
  return (
    refusal ??
    (author.reaches([folder ?? node], 'strong') ? null : 'this device has no right to it')
  );
}
