/**
 * The unfinished jobs of all queues, kept up to date with a replica. An anchor uses them to hand
 * out jobs and for its metrics, and a worker to choose jobs by itself.
 */
import { ATTRIBUTE } from '../../core/model/op.js';
import { slicesOf } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { sleep } from '../../core/retry.js';
import type { Effect } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import type { SharedReplica } from '../../sync/shared.js';
import {
  commitEventsSince,
  currentReplicaPosition,
  rightsChangesSince,
  type ReplicaPosition,
} from '../../app/live/changes.js';
import { openLedger } from '../../app/workspace/ledger.js';
import {
  findJob,
  hasJobEnded,
  isJobCancelled,
  jobNameOfNode,
  runnableJob,
  type LoadedJob,
  readJobField,
} from '../client/load.js';
import { prepareScriptQuery, type ScriptQuery } from '../client/query.js';
import { isFinished, JOBS_FOLDER, type Job } from '../model/job.js';
import { dueJobs } from '../model/scheduling.js';
import { DueTriggers } from './dueTriggers.js';

/** Reading gives way to other work after so many files, so that a voter's heartbeats go on. */
const READ_AT_ONCE = 200;
/** Queries that depend on the time run again after this pause, and take at most this share of the time. */
const TIMED_QUERY_PAUSE_MS = 1_000;
const TIMED_QUERY_TIME_SHARE = 0.02;

/** The worknodes that have changed; `all` after a change that may concern any job. */
export type ChangedNodes = ReadonlySet<NodeId> | 'all';

export class OpenJobs {
  readonly cache: OpenJobCache;
  readonly triggers: DueTriggers;
  /** How often a job has lost its worker since the first update. */
  lostWorkers = 0;
  /** The position in the history at which `cache` was last updated. */
  private position: ReplicaPosition | null = null;
  /** The monotonic time at which a query may find a file although nothing has changed. */
  private queryAgainMs = Infinity;

  constructor(
    private readonly shared: SharedReplica,
    /** True for a job that needn't be read, because this process is running it. */
    private readonly isRunning: (name: string) => boolean = () => false,
  ) {
    this.cache = new OpenJobCache(shared.replica);
    this.triggers = new DueTriggers(shared, this.cache);
  }

  /** Reads the jobs that have changed, and those in `finished`, which have stopped running here. */
  async update(finished: readonly LoadedJob[] = []): Promise<ChangedNodes> {
    const { shared } = this;
    const changed = await shared.read(() => this.changedNodes(finished));
    const nodes = changed === 'all' ? await shared.read(() => this.cache.allNodes()) : [...changed];
    for (const [at, some] of slicesOf(nodes, READ_AT_ONCE).entries()) {
      if (at > 0) await sleep(shared.replica.ports.clock, 0);
      await shared.read(() => this.cache.readChanged(some, this.isRunning));
    }
    if (finished.length > 0) await shared.read(() => this.readReplaced(finished));
    this.triggers.forgetVerdicts();
    return changed;
  }

  /** The jobs of a queue that a worker could take now, the most urgent first. */
  due(queue: string, nowMs: number): readonly LoadedJob[] {
    return dueJobs(this.cache.runnable(), this.cache.findRunnable, queue, nowMs);
  }

  /** True if `wakeFileWaiters` must run even without a change. */
  get hasDueQueries(): boolean {
    return this.shared.replica.ports.clock.monotonicMs() >= this.queryAgainMs;
  }

  /** Marks the scripts as woken that wait for a file which now exists. */
  async wakeFileWaiters(): Promise<void> {
    const { shared } = this;
    const { clock } = shared.replica.ports;
    const startMs = clock.monotonicMs();
    const results = new Map<string, boolean>();
    let dependsOnTime = false;
    for (const found of [...this.cache.waiting.values()]) {
      const { wake, woken, claimed } = found.job;
      if (wake === null || woken || claimed) continue;
      for (const text of wake.files) {
        if (results.has(text)) continue;
        const query = await shared.read(() =>
          orNull(() => prepareScriptQuery(shared.replica, text)),
        );
        dependsOnTime ||= query?.dependsOnTime === true;
        // The script must get the error of a query that no longer parses, as when its path is gone.
        results.set(text, query === null || (await this.findsFile(query)));
      }
      if (!wake.files.some((query) => results.get(query)) || !this.cache.has(found)) continue;
      this.cache.put({ ...found, job: { ...found.job, woken: true } });
    }
    const pauseMs = (clock.monotonicMs() - startMs) / TIMED_QUERY_TIME_SHARE;
    this.queryAgainMs = dependsOnTime
      ? startMs + Math.max(TIMED_QUERY_PAUSE_MS, pauseMs)
      : Infinity;
  }

  private async findsFile(query: ScriptQuery): Promise<boolean> {
    const { shared } = this;
    for (const [at, some] of slicesOf(query.candidates, READ_AT_ONCE).entries()) {
      if (at > 0) await sleep(shared.replica.ports.clock, 0);
      if ((await shared.read(() => query.matching(some))).length > 0) return true;
    }
    return false;
  }

  private async changedNodes(finished: readonly LoadedJob[]): Promise<ChangedNodes> {
    const { replica } = this.shared;
    const before = this.position;
    this.position = currentReplicaPosition(replica);
    // A recovery of the group can shorten the strong log, so any job may have changed.
    if (before === null || this.position.strong < before.strong) return 'all';
    const rights = rightsChangesSince(replica, before);
    if (rights.has('revoke')) return 'all';
    // A grant can't stop a job, and each worker that joins brings one.
    const refused =
      rights.size === 0 ? [] : [...this.cache.all()].filter(({ refusal }) => refusal !== null);
    const again = [...finished, ...refused].map(({ node }) => node);
    const { nodes, lostWorkers } = await changedSince(replica, before);
    this.lostWorkers += lostWorkers;
    return new Set([...again, ...nodes]);
  }

  /** A job may have been deleted while it ran, and another submitted under its name. */
  private readReplaced(finished: readonly LoadedJob[]): void {
    for (const { node, job } of finished) {
      const isGone = jobNameOfNode(this.shared.replica, node) !== job.name;
      if (isGone && !this.isRunning(job.name)) this.cache.read(job.name);
    }
  }
}

/**
 * The worknodes that commits or entries of the strong log have changed since `before`. Lost workers
 * are counted from the entries, because another worker may have finished the job by now.
 */
async function changedSince(
  replica: Replica,
  before: ReplicaPosition,
): Promise<{ readonly nodes: Set<NodeId>; readonly lostWorkers: number }> {
  const nodes = new Set(
    Array.from(commitEventsSince(replica, before.frontier), ({ node }) => node),
  );
  const last = replica.strong.index;
  let lostWorkers = 0;
  if (last <= before.strong) return { nodes, lostWorkers };
  for (const { index, outcome } of (await openLedger(replica)).effects(before.strong)) {
    if (index > last) break;
    if (outcome.outcome !== 'accepted') continue;
    for (const effect of outcome.effects) {
      if ('node' in effect && !isStepOrRenewal(effect)) nodes.add(effect.node);
    }
    lostWorkers += countLostWorkers(replica, outcome.effects);
  }
  return { nodes, lostWorkers };
}

/** A worker writes its result in the entry that ends its claim. A lost worker's claim just ends. */
function countLostWorkers(replica: Replica, effects: readonly Effect[]): number {
  if (effects.some(({ effect }) => effect === 'set')) return 0;
  return effects.filter(
    (one) => one.effect === 'ended' && jobNameOfNode(replica, one.node) !== null,
  ).length;
}

function isStepOrRenewal(effect: Effect): boolean {
  if (effect.effect === 'claimed') return effect.renewal > 0;
  return effect.effect === 'set' && effect.path[0] === ATTRIBUTE.record;
}

// A cache of the unfinished jobs and the jobs that they depend on. An update reads only the jobs
// that have changed, because reading all of them is slow in a long queue.

export class OpenJobCache {
  private readonly jobs = new Map<string, LoadedJob>();
  /** The known scripts that wait for a file or another job. */
  readonly waiting = new Map<string, LoadedJob>();
  readonly triggers = new Map<string, LoadedJob>();
  private readonly names = new Map<NodeId, string>();
  /** The queued jobs that wait for a failed job, each with that job's name. */
  private readonly stopped = new Map<string, string>();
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
    return this.runnable().filter(({ job }) => job.state === 'waiting' && !job.trigger).length;
  }

  /** A trigger is open for ever, and its changes arrive by sync. */
  get isEmpty(): boolean {
    return this.jobs.size === this.triggers.size;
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

  /** The jobs that workers may run. */
  runnable(): readonly LoadedJob[] {
    return [...this.jobs.values()].filter(({ refusal }) => refusal === null);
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
    let hasFailed = false;
    for (const node of changed) {
      if (isJobCancelled(this.replica, node)) cancelled.add(showId(node));
      hasFailed ||=
        hasJobEnded(this.replica, node) &&
        readJobField(this.replica, node, 'state') !== 'succeeded';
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
    this.addDependents(names, gone, cancelled, hasFailed);
    for (const name of names) if (!isRunning(name)) this.read(name);
  }

  /** Adds to `names` the jobs that these changes concern, too. `cancelled` has ids. */
  private addDependents(
    names: Set<string>,
    gone: ReadonlySet<string>,
    cancelled: ReadonlySet<string>,
    hasFailed: boolean,
  ): void {
    const hasChanged = (name: string): boolean => names.has(name) || gone.has(name);
    // A script that waits for another job resumes when that job ends.
    for (const [name, { job }] of this.waiting)
      for (const other in job.wake?.jobs) if (hasChanged(other)) names.add(name);
    // A retry may come before a worker has cancelled them.
    for (const [name, before] of this.stopped) if (hasChanged(before)) names.add(name);
    // A failure ends the jobs that wait for it. An interrupted cancellation leaves children queued.
    for (const [name, { job }] of hasFailed || cancelled.size > 0 ? this.jobs : []) {
      const isConcerned =
        cancelled.has(job.parent?.id ?? '') ||
        Object.keys(job.after).some((other) => gone.has(other));
      if (job.state === 'queued' && isConcerned) names.add(name);
    }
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
    if (found.job.trigger === null) this.triggers.delete(name);
    else this.triggers.set(name, found);
    if (found.job.failedBefore === null) this.stopped.delete(name);
    else this.stopped.set(name, found.job.failedBefore.name);
  }

  private forget(name: string): void {
    this.changedNames.add(name);
    const known = this.jobs.get(name);
    if (known === undefined) return;
    this.names.delete(known.node);
    this.jobs.delete(name);
    this.waiting.delete(name);
    this.triggers.delete(name);
    this.stopped.delete(name);
    for (const before in known.job.after) {
      const ended = this.jobs.get(before);
      if (ended !== undefined && isFinished(ended.job)) this.forget(before);
    }
  }
}
