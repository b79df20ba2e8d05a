/**
 * The unfinished jobs of all queues, kept up to date with a replica. An anchor uses them to hand
 * out jobs and for its metrics, and a worker to choose jobs by itself.
 */
import { ATTRIBUTE } from '../../core/model/op.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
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
import { jobNameOfNode, type LoadedJob } from '../client/load.js';
import { prepareScriptQuery, type ScriptQuery } from '../client/query.js';
import type { Job } from '../model/job.js';
import { dueJobs } from '../model/scheduling.js';
import { OpenJobCache } from './jobList.js';

/** Reading gives way to other work after so many files, so that a voter's heartbeats go on. */
const READ_AT_ONCE = 200;
/** Queries that depend on the time run again after this pause, and take at most this share of the time. */
const TIMED_QUERY_PAUSE_MS = 1_000;
const TIMED_QUERY_TIME_SHARE = 0.02;

/** The worknodes that have changed; `all` after a change that may concern any job. */
export type ChangedNodes = ReadonlySet<NodeId> | 'all';

export class OpenJobs {
  readonly cache: OpenJobCache;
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
  }

  /** Reads the jobs that have changed, and those in `finished`, which have stopped running here. */
  async update(finished: readonly LoadedJob[] = []): Promise<ChangedNodes> {
    const { shared } = this;
    const changed = await shared.read(() => this.changedNodes(finished));
    const nodes = changed === 'all' ? await shared.read(() => this.cache.allNodes()) : [...changed];
    for (let at = 0; at < nodes.length; at += READ_AT_ONCE) {
      if (at > 0) await sleep(shared.replica.ports.clock, 0);
      await shared.read(() =>
        this.cache.readChanged(nodes.slice(at, at + READ_AT_ONCE), this.isRunning),
      );
    }
    if (finished.length > 0) await shared.read(() => this.readReplaced(finished));
    return changed;
  }

  /** The jobs of a queue that a worker could take now, the most urgent first. */
  due(queue: string, nowMs: number): readonly Job[] {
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
    for (let at = 0; at < query.candidates.length; at += READ_AT_ONCE) {
      if (at > 0) await sleep(shared.replica.ports.clock, 0);
      const some = query.candidates.slice(at, at + READ_AT_ONCE);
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
    return new Set([...again, ...(await changedSince(replica, before))]);
  }

  /** A job may have been deleted while it ran, and another submitted under its name. */
  private readReplaced(finished: readonly LoadedJob[]): void {
    for (const { node, job } of finished) {
      const isGone = jobNameOfNode(this.shared.replica, node) !== job.name;
      if (isGone && !this.isRunning(job.name)) this.cache.read(job.name);
    }
  }
}

/** The worknodes that commits or entries of the strong log have changed since `before`. */
async function changedSince(replica: Replica, before: ReplicaPosition): Promise<Set<NodeId>> {
  const nodes = new Set(
    Array.from(commitEventsSince(replica, before.frontier), ({ node }) => node),
  );
  const last = replica.strong.index;
  if (last <= before.strong) return nodes;
  for (const { index, outcome } of (await openLedger(replica)).effects(before.strong)) {
    if (index > last) break;
    if (outcome.outcome !== 'accepted') continue;
    for (const effect of outcome.effects) {
      if ('node' in effect && !isStepOrRenewal(effect)) nodes.add(effect.node);
    }
  }
  return nodes;
}

function isStepOrRenewal(effect: Effect): boolean {
  if (effect.effect === 'claimed') return effect.renewal > 0;
  return effect.effect === 'set' && effect.path[0] === ATTRIBUTE.record;
}
