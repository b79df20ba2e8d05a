/** Finds the first run of each trigger that has a commit, for `wn log`. */
import type { TimelineCommit } from '../../app/results/timeline.js';
import { lowerBound } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitKey, commitsOfChange, includes } from '../../repo/history/api.js';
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

const READ_OPS_MAX = 200;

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
    let changed: readonly string[] | undefined;
    const isAt = (paths: readonly string[]): boolean =>
      this.changesByIndex(commit, paths) ??
      (changed ??= this.changedPaths(commit)).some((path) => isWatched(path, paths));
    return triggers.flatMap(({ name, last, paths }) => {
      const run = isAt(paths) ? this.firstWith(name, last, commit) : null;
      // Anybody can write a result, but a refused run's result doesn't count.
      const counts = run?.refusal === null && isAt(run.job.at?.paths ?? []);
      return counts ? { job: run.job.name, state: run.job.state } : [];
    });
  }

  /** Spares reading a large commit, such as the first. Null if reading the commit costs less. */
  private changesByIndex(commit: TimelineCommit, paths: readonly string[]): boolean | null {
    if ('at' in commit || commit.autosaves !== undefined) return null;
    const { history, index, view } = this.replica;
    const parts = commitsOfChange(history, commit);
    let left = parts.reduce((sum, part) => sum + history.record(part)!.ops, 0);
    if (left <= READ_OPS_MAX) return null;
    const [keys, firstTime] = [new Set(parts.map(commitKey)), history.record(parts[0]!)!.hlc];
    const tops = paths.flatMap((path) =>
      path === '' ? view.root : (view.entry(path)?.united ?? []),
    );
    for (const node of index.nodesEverBelow(tops, (each) => view.typeOf(each) === 'folder')) {
      if (left-- === 0) return null;
      for (const { time, log, seq, isTimes } of index.newestOpRefs(node)) {
        if (time < firstTime) break;
        const isOwn = !isTimes && keys.has(commitKey({ log: history.logOfNumber(log), seq }));
        if (isOwn && isWatched(lastKnownPath(view, node), paths)) return true;
      }
    }
    return false;
  }

  private changedPaths(commit: TimelineCommit): readonly string[] {
    const { replica } = this;
    const nodes = [...this.nodesOf(commit)];
    // A worker clears away hundreds of files at once.
    const ends = [...nodes.slice(0, 1), ...nodes.slice(-1)];
    if (ends.every((node) => belongsToRun(replica, node))) return [];
    return nodes.map((node) => lastKnownPath(replica.view, node));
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
