/** Finds the commits that make the files at a trigger's paths differ between two states. */
import { hlcMs, HLC_MAX } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { commitKey, includes, type CommitRef } from '../../repo/history/api.js';
import {
  possiblyDifferingNodes,
  stateAtMomentSync,
  type Moment,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { isWriteEffect } from '../../repo/strong/api.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { foldersAboveAny, matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { isOnlyOfJobs } from '../builds/builds.js';
import { JOBS_FOLDER } from '../model/job.js';
import type { NodeOpRef } from '../../repo/indexQueries.js';

export interface WatchedCommit {
  /** An ordinary commit, or the index of a strong one. */
  readonly ref: CommitRef | number;
  readonly author: DeviceId;
  readonly timeMs: number;
  /** False if the earlier state had the commit, but its file was elsewhere then. */
  readonly isNew: boolean;
}

export interface WatchedChanges {
  /** Oldest first. */
  readonly commits: readonly WatchedCommit[];
  /** True if a revocation has changed the files. */
  readonly isRejudged: boolean;
}

/** No job's folder has `jobs/`, so that is never watched. */
export function isWatched(path: string | null, paths: readonly string[]): boolean {
  return !!path && matchesPathFilter(path, paths) && !matchesPathFilter(path, [JOBS_FOLDER]);
}

/** Takes as long as reading the new commits, or the records of all files at the paths, whichever is less. */
export function changesBetween(
  replica: Replica,
  moment: Moment,
  now: StateAtMoment,
  paths: readonly string[],
): WatchedChanges {
  const { history, strong } = replica;
  const base = stateAtMomentSync(replica, moment);
  const revived = new Set(moment.verdicts?.dead.map(commitKey));
  const commits = new Map<string | number, WatchedCommit>();
  const newFrom = revived.size > 0 ? 0n : firstTimeAfter(replica, base, now);
  let isRejudged = false;
  for (const [node, isNewcomer] of changedNodes(replica, base, now, paths)) {
    isRejudged ||= base.rejudged?.has(node) === true;
    for (const op of opsFrom(replica, node, isNewcomer ? 0n : newFrom)) {
      const ref = { log: history.logOfNumber(op.log), seq: op.seq };
      const isNew = !includes(base.frontier, ref) || revived.has(commitKey(ref));
      if (op.isTimes || !(isNew || isNewcomer) || !includes(now.frontier, ref)) continue;
      if (commits.has(commitKey(ref)) || history.record(ref)?.state !== 'live') continue;
      const author = history.log(ref.log)!.dev;
      commits.set(commitKey(ref), { ref, author, timeMs: hlcMs(op.time), isNew });
    }
    const first = isNewcomer ? 0 : base.strongIndex + 1;
    for (const change of strong.history.changesOf(node, now.strongIndex, first)) {
      const { index: ref, author, timeMs, effects } = change;
      if (effects.some(isWriteEffect))
        commits.set(ref, { ref, author, timeMs, isNew: ref > base.strongIndex });
    }
  }
  return { commits: [...commits.values()].sort((a, b) => a.timeMs - b.timeMs), isRejudged };
}

/** No op that only `now` has is earlier. */
function firstTimeAfter({ history }: Replica, base: StateAtMoment, now: StateAtMoment): bigint {
  return now.frontier.entries().reduce((first, [log, last]) => {
    const seq = (base.frontier.get(log) ?? -1) + 1;
    const time = seq > last ? first : (history.record({ log, seq })?.hlc ?? 0n);
    return time < first ? time : first;
  }, HLC_MAX);
}

/** Oldest first. A file may have thousands of earlier ops, which this doesn't read. */
function opsFrom({ index }: Replica, node: NodeId, time: bigint): readonly NodeOpRef[] {
  const ops: NodeOpRef[] = [];
  for (const op of index.newestOpRefs(node)) {
    if (op.time < time) break;
    ops.push(op);
  }
  return ops.reverse();
}

/** Each with true if it has come to the paths since `base`, so that nobody has looked at its past. */
function changedNodes(
  replica: Replica,
  base: StateAtMoment,
  now: StateAtMoment,
  paths: readonly string[],
): ReadonlyMap<NodeId, boolean> {
  const changed = new Map<NodeId, boolean>();
  const touched = possiblyDifferingNodes(replica, base, now, paths);
  // Moving a folder above the paths, or freeing a name, changes them without an op on their files.
  const tops = [...paths, ...foldersAboveAny(paths)].flatMap((path) =>
    [base, now].flatMap(({ view }) => view.entry(path)?.united ?? []),
  );
  for (const node of new Set([...touched, ...tops])) {
    if (node === replica.root || isOnlyOfJobs(replica, node)) continue;
    const after = now.view.pathOf(node);
    // Asking for the earlier path folds the file's history again, and most files haven't moved.
    const hasStayed = after !== null && base.view.entry(after)?.united.includes(node) === true;
    const before = hasStayed ? after : base.view.pathOf(node);
    const isConcerned = [before, after].some((path) =>
      before === after ? isWatched(path, paths) : path !== null && overlapsPathFilter(path, paths),
    );
    if (!isConcerned || (before === after && !touched.has(node))) continue;
    const hasCome = isWatched(after, paths) && !isWatched(before, paths);
    changed.set(node, hasCome || changed.get(node) === true);
    if (before === after || after === null || now.view.typeOf(node) !== 'folder') continue;
    for (const { path, united } of now.view.walk(after))
      for (const inner of isWatched(path, paths) ? united : [])
        if (!isWatched(base.view.pathOf(inner), paths)) changed.set(inner, true);
  }
  return changed;
}

/** A purge erases the names of its files, so only their folders say whether they were at the paths. */
export function mayBePurgedSince(
  replica: Replica,
  knownPurges: number,
  paths: readonly string[],
): boolean {
  const { purges, view } = replica;
  return purges.all.slice(knownPurges).some(({ targets }) =>
    targets.nodes.some((node) => {
      const parent = view.record(node).placed?.parent;
      const folder = parent === undefined ? '' : lastKnownPath(view, parent);
      return !matchesPathFilter(folder, [JOBS_FOLDER]) && overlapsPathFilter(folder, paths);
    }),
  );
}
