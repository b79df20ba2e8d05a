/** What the history says about builds: which job has made a file, and which of two states is the later one. */
import { fromHex, toHex } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  commitKey,
  commitsBeyond,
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
import { jobOfNode, readJobField, type LoadedJob } from '../client/load.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { decodeStoredState } from '../client/storedState.js';
import { momentsByNode } from '../../tree/paths/nodeMoments.js';
import { markedSalt, saltAfterMark, hasSaltMark } from '../../core/model/saltMarks.js';

/** The state of the workspace just after the job's outputs were committed. */
export const BUILT_FIELD = 'built';

/** A job's write of a file or folder. */
export interface BuildWrite {
  /** The first digits of the job's worknode. */
  readonly job: string;
}

const JOB_DIGITS = 12;

/** No message can pass for this mark, and no clearing ends it. */
export function saltOfOutputs(job: NodeId): Uint8Array {
  return markedSalt('outputs', fromHex(job.slice(0, JOB_DIGITS)));
}

/** Null unless a job has made the commit. */
function writeIn({ history, fold }: Replica, ref: CommitRef): BuildWrite | null {
  const groups = fold.groups.of(history.commit(ref));
  const marked = groups.map((group) => group && saltAfterMark(group.salt, 'outputs')).find(Boolean);
  return marked ? { job: toHex(marked).slice(0, JOB_DIGITS) } : null;
}

/** A release has no job, since it may ship any folder. */
type Builder = BuildWrite | 'release';

function builderOf(replica: Replica, ref: CommitRef): Builder | null {
  const groups = replica.fold.groups.of(replica.history.commit(ref));
  return hasSaltMark(groups, 'release') ? 'release' : writeIn(replica, ref);
}

/** Reads each commit once. Valid until the replica changes. */
export class BuildHistory {
  private readonly builders = new Map<string, Builder | null>();
  private readonly jobs = new Map<string, LoadedJob | null>();

  constructor(private readonly replica: Replica) {}

  /** Null unless a job has made the last change of the content in that state, or has deleted the file. */
  lastWrite(state: FoldedState, node: NodeId): BuildWrite | null {
    const builder = this.lastBuilder(state, node);
    return builder === 'release' ? null : builder;
  }

  /** Like `lastWrite`, but also finds a release. */
  lastBuilder({ view }: FoldedState, node: NodeId): Builder | null {
    const { touches, deletes, strong } = view.record(node);
    const refs = [...Array.from(touches, ([log, seq]) => ({ log, seq })), ...deletes];
    if (!refs.some((ref) => this.builderOf(ref) !== null)) return null;
    for (const { op, ref, at } of view.latestOps(node)) {
      if (op.op === 'place') continue;
      const isDecidedSince = [...(strong?.fields.values() ?? [])].some((field) => field.at > at);
      return isDecidedSince ? null : this.builderOf(ref);
    }
    return null;
  }

  /** Like `lastBuilder` for the present, but null if a person's concurrent edit has merged into the file. */
  onlyBuilder(node: NodeId): Builder | null {
    const { replica } = this;
    const refs = Array.from(replica.view.record(node).touches, ([log, seq]) => ({ log, seq }));
    const built = refs.filter((ref) => this.builderOf(ref) !== null);
    const isReplaced = (ref: CommitRef): boolean =>
      built.some((later) => later === ref || replica.history.inPast(ref, later));
    return refs.every(isReplaced) ? this.lastBuilder(replica, node) : null;
  }

  /** Also finds a job that was cleared away. Null after its purge. */
  jobOf({ job }: BuildWrite): LoadedJob | null {
    return this.jobs.getOrInsertComputed(job, () => {
      const node = this.replica.index.nodeBeginningWith(job);
      return node === null ? null : jobOfNode(this.replica, node);
    });
  }

  private builderOf(ref: CommitRef): Builder | null {
    return this.builders.getOrInsertComputed(commitKey(ref), () => builderOf(this.replica, ref));
  }
}

/** The state on which a job with `--at` runs. Throws `not_found` while this copy lacks commits of it. */
export function stateOfJob(replica: Replica, { job }: LoadedJob): Moment {
  return momentOfState(replica, decodeStoredState(job.at!), `the state of ${job.name}`);
}

/** The workspace just after a job has committed or recorded its outputs. Throws `not_found` until those are here. */
export function stateWithBuild(replica: Replica, { node, job, decidedAt }: LoadedJob): Moment {
  const state = readJobField(replica, node, BUILT_FIELD);
  if (typeof state === 'string')
    return momentOfState(replica, decodeStoredState({ state }), `the build of ${job.name}`);
  // A stored job may have no state, but its result rests on its commit.
  const { index, hlc } = replica.strong.history.commit(decidedAt ?? 0);
  return momentOfCommit(replica, { index, hlc });
}

export type StateOrder = 'earlier' | 'same' | 'later' | 'concurrent';

/** With `sources`, the commits of jobs' outputs don't count. */
type Compared = 'files' | 'sources';

/** How `one` stands to `other`, if `jobs/` doesn't count. */
export function compareStates(
  replica: Replica,
  one: Moment,
  other: Moment,
  what: Compared = 'files',
): StateOrder {
  const isBehind = hasMore(replica, other, one, what);
  if (hasMore(replica, one, other, what)) return isBehind ? 'concurrent' : 'later';
  return isBehind ? 'earlier' : 'same';
}

function hasMore(replica: Replica, one: Moment, other: Moment, what: Compared): boolean {
  const { history, strong } = replica;
  const [oneOf, otherOf] = [momentsByNode(replica, one), momentsByNode(replica, other)];
  const others = plainMomentsOf(other);
  const shared = commonFrontier(others.map(({ frontier }) => frontier));
  const hasChange = (node: NodeId, isIn: (moment: Moment) => boolean): boolean =>
    !isOnlyOfJobs(replica, node) && isIn(oneOf(node)) && !isIn(otherOf(node));
  for (const ref of commitsBeyond(history, one.frontier, shared)) {
    if (history.record(ref)?.state !== 'live' || isTagCommit(replica, ref)) continue;
    if (what === 'sources' && writeIn(replica, ref) !== null) continue;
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
