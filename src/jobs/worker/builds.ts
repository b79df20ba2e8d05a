/** What the history says about builds: which job has made a file, and which of two states is the later one. */
import { getOrInsert } from '../../core/collections.js';
import { hlcMs, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  commitKey,
  commitsBeyond,
  commitsOfChange,
  commonFrontier,
  includes,
  type CommitRef,
} from '../../repo/history/api.js';
import {
  momentOfCommit,
  nodeOpsInCommits,
  plainMomentsOf,
  type FoldedState,
  type Moment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagCommit, momentOfState } from '../../repo/tags/api.js';
import { jobNamedIn } from '../../tree/paths/fileMessages.js';
import { FormerPaths } from '../../tree/paths/formerPath.js';
import { findJob, jobOfNode, jobPath, readJobField, type LoadedJob } from '../client/load.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { decodeStoredState } from '../client/storedState.js';
import { momentsByNode } from '../../tree/paths/nodeMoments.js';

/** The state of the workspace just after the job's outputs were committed. */
export const BUILT_FIELD = 'built';

/** A job's write of a file or folder. */
export interface BuildWrite {
  readonly name: string;
  readonly timeMs: number;
}

/** Reads each commit once. Valid until the replica changes. */
export class BuildHistory {
  private readonly names = new Map<string, string | null>();
  private readonly jobs = new Map<string, readonly LoadedJob[]>();
  private readonly former: FormerPaths;

  constructor(private readonly replica: Replica) {
    this.former = new FormerPaths(replica);
  }

  /** Null unless a job has made the last change of the content in that state. */
  lastWrite({ view }: FoldedState, node: NodeId): BuildWrite | null {
    const { touches } = view.record(node);
    if (![...touches].some(([log, seq]) => this.nameIn({ log, seq }) !== null)) return null;
    for (const { op, ref, at } of view.latestOps(node)) {
      if (op.op === 'place') continue;
      const name = this.nameIn(ref);
      return name === null ? null : { name, timeMs: timeOf(at) };
    }
    return null;
  }

  /** The job may have been cleared away, and another one may have its name by now. */
  jobOf({ name, timeMs }: BuildWrite): LoadedJob | null {
    const present = findJob(this.replica, name);
    if (present !== null && present.job.submittedMs <= timeMs) return present;
    const all = getOrInsert(this.jobs, name, () =>
      this.former.at(jobPath(name)).flatMap((node) => jobOfNode(this.replica, node) ?? []),
    );
    return all.findLast(({ job }) => job.submittedMs <= timeMs) ?? null;
  }

  private nameIn(ref: CommitRef): string | null {
    const { history, fold } = this.replica;
    return getOrInsert(this.names, commitKey(ref), () => {
      const parts = commitsOfChange(history, ref);
      const first = parts[0] ?? ref;
      const last = parts.at(-1) ?? first;
      if (ref.seq !== last.seq) return this.nameIn(last);
      const messages = [...new Set([first.seq, last.seq])].flatMap((seq) =>
        fold.groups.messagesOf(history.commit({ log: ref.log, seq })),
      );
      return jobNamedIn(messages[0] ?? '');
    });
  }
}

function timeOf(at: Stamp): number {
  return hlcMs(stampTime(at));
}

/** The state on which a job with `--at` runs. Throws `not_found` while this copy lacks commits of it. */
export function stateOfJob(replica: Replica, { job }: LoadedJob): Moment {
  return momentOfState(replica, decodeStoredState(job.at!), `the state of ${job.name}`);
}

/** The workspace with the outputs of a job that has succeeded. Throws `not_found` until those are here. */
export function stateWithBuild(replica: Replica, { node, job, decidedAt }: LoadedJob): Moment {
  const state = readJobField(replica, node, BUILT_FIELD);
  if (typeof state === 'string')
    return momentOfState(replica, decodeStoredState({ state }), `the build of ${job.name}`);
  // A worker with 0.8.0 notes no state, but its result rests on its commit.
  const { index, hlc } = replica.strong.history.commit(decidedAt ?? 0);
  return momentOfCommit(replica, { index, hlc });
}

export type StateOrder = 'earlier' | 'same' | 'later' | 'concurrent';

/** How `one` stands to `other`, if `jobs/` doesn't count. */
export function compareStates(replica: Replica, one: Moment, other: Moment): StateOrder {
  const isBehind = hasMore(replica, other, one);
  if (hasMore(replica, one, other)) return isBehind ? 'concurrent' : 'later';
  return isBehind ? 'earlier' : 'same';
}

function hasMore(replica: Replica, one: Moment, other: Moment): boolean {
  const { history, strong } = replica;
  const [oneOf, otherOf] = [momentsByNode(replica, one), momentsByNode(replica, other)];
  const others = plainMomentsOf(other);
  const shared = commonFrontier(others.map(({ frontier }) => frontier));
  const hasChange = (node: NodeId, isIn: (moment: Moment) => boolean): boolean =>
    !isOnlyOfJobs(replica, node) && isIn(oneOf(node)) && !isIn(otherOf(node));
  for (const ref of commitsBeyond(history, one.frontier, shared)) {
    if (history.record(ref)?.state !== 'live' || isTagCommit(replica, ref)) continue;
    for (const { node } of nodeOpsInCommits(replica, [ref]))
      if (hasChange(node, ({ frontier }) => includes(frontier, ref))) return true;
  }
  const sharedIndex = Math.min(...others.map(({ strongIndex = 0 }) => strongIndex));
  for (const index of strong.history.commitIndexesAfter(sharedIndex)) {
    if (index > (one.strongIndex ?? 0)) break;
    for (const { node } of strong.history.commit(index).writes)
      if (hasChange(node, ({ strongIndex = 0 }) => index <= strongIndex)) return true;
  }
  return false;
}

/** True for `jobs/`, and for a file that was made there and has never moved. */
export function isOnlyOfJobs(replica: Replica, node: NodeId): boolean {
  const isUnmoved = (each: NodeId): boolean => {
    const { created, placed } = replica.view.record(each);
    return created?.at === placed?.at;
  };
  const folder = isJobsFolder(replica, node) ? node : replica.view.record(node).created?.parent;
  return isJobsFolder(replica, folder) && isUnmoved(node) && isUnmoved(folder!);
}
