/** Finds the first run of each trigger that has a commit, for `wn log`. */
import type { TimelineCommit } from '../../app/results/timeline.js';
import { lowerBound } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitsOfChange, includes } from '../../repo/history/api.js';
import { nodeOpsInCommits, type Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import {
  belongsToRun,
  lastRunNumber,
  listTriggers,
  runsDownFrom,
} from '../../tree/history/triggerRuns.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { stateOfJob } from '../builds/builds.js';
import { jobOfNode, type LoadedJob } from '../client/load.js';
import type { JobState } from '../model/job.js';
import { isWatched } from './changes.js';

export interface CommitResult {
  readonly job: string;
  readonly state: JobState;
}

interface RunWithState {
  readonly found: LoadedJob;
  /** Null while this copy lacks commits of it. */
  readonly moment: Moment | null;
}

/** Valid until the replica changes. */
export class RunResults {
  private readonly triggers: readonly {
    readonly name: string;
    readonly last: number;
    readonly paths: readonly string[];
  }[];
  private readonly runs = new Map<string, RunWithState | null>();

  constructor(private readonly replica: Replica) {
    this.triggers = listTriggers(replica).map(({ node, name }) => ({
      name,
      last: lastRunNumber(replica, node),
      paths: jobOfNode(replica, node)?.job.trigger?.paths ?? [],
    }));
  }

  /** Only of the triggers at whose paths the commit has changed a file. */
  of(commit: TimelineCommit): readonly CommitResult[] {
    const { replica, triggers } = this;
    if (
      triggers.length === 0 ||
      (!('at' in commit) && replica.history.record(commit)?.state !== 'live')
    )
      return [];
    const nodes = [...this.nodesOf(commit)];
    // A worker clears away hundreds of files at once.
    if (nodes.length > 0 && [nodes[0]!, nodes.at(-1)!].every((node) => belongsToRun(replica, node)))
      return [];
    const changed = nodes.map((node) => lastKnownPath(replica.view, node));
    return triggers.flatMap(({ name, last, paths }) => {
      const isAt = (some: readonly string[]): boolean =>
        changed.some((path) => isWatched(path, some));
      const run = isAt(paths) ? this.firstWith(name, last, commit) : null;
      // Anybody can write a result, but a refused run's result doesn't count.
      const counts = run?.refusal === null && isAt(run.job.at?.paths ?? []);
      return counts ? { job: run.job.name, state: run.job.state } : [];
    });
  }

  private nodesOf(commit: TimelineCommit): ReadonlySet<NodeId> {
    const { replica } = this;
    if ('at' in commit) return new Set(commit.writes.map(({ node }) => node));
    const ops = nodeOpsInCommits(replica, commitsOfChange(replica.history, commit));
    return commit.autosaves?.nodes ?? new Set(Array.from(ops, ({ node }) => node));
  }

  /** Each run has the commits of the runs before it. The search begins at the newest, as `wn log` does. */
  private firstWith(trigger: string, last: number, commit: TimelineCommit): LoadedJob | null {
    const has = (number: number): boolean => {
      const run = number < 1 ? null : this.runUpTo(trigger, number);
      if (run?.moment == null) return run !== null;
      const { frontier, strongIndex = 0 } = run.moment;
      return 'at' in commit ? commit.index <= strongIndex : includes(frontier, commit);
    };
    if (!has(last)) return null;
    let span = 1;
    while (has(last - span)) span *= 2;
    const low = last - span;
    const first = this.runUpTo(trigger, low + lowerBound(span, (at) => !has(low + at)))!;
    return first.moment && first.found;
  }

  private runUpTo(trigger: string, number: number): RunWithState | null {
    const { replica } = this;
    return this.runs.getOrInsertComputed(`${number} ${trigger}`, () => {
      const [run] = runsDownFrom(replica, trigger, number);
      const found = run === undefined ? null : jobOfNode(replica, run.node);
      return found?.job.at == null
        ? null
        : { found, moment: orNull(() => stateOfJob(replica, found)) };
    });
  }
}
