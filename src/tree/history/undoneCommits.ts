/**
 * Decides which commits an undo treats as never made. Besides its own targets, those are the later
 * commits that somebody has undone, and the undos themselves. Otherwise the undo of a script's last
 * commit would pass for new work, and keep the commit before it from being undone.
 */
import { pushTo } from '../../core/collections.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import {
  commitKey,
  commitsInRange,
  commitsOfChange,
  type CommitRef,
} from '../../repo/history/api.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { isInRun, type CommitRange } from './autosaveRuns.js';
import { commitsUndoneBy } from './undoMessage.js';

export interface UndoneCommits {
  /** Whether a commit counts as never made: it is a target, or it is cancelled. */
  readonly isPassedOver: (ref: CommitRef) => boolean;
  /** Whether a commit was undone before, or is the undo that did that. */
  readonly isCancelled: (ref: CommitRef) => boolean;
}

/** Reads only the commits that have changed `nodes` since the first target. */
export function findUndoneCommits(
  replica: Replica,
  targets: readonly CommitRef[],
  nodes: Iterable<NodeId>,
): UndoneCommits {
  const { history } = replica;
  const timeOf = (ref: CommitRef): Hlc => history.record(ref)?.hlc ?? 0n;
  const start = targets.map(timeOf).reduce((a, b) => (a < b ? a : b), 2n ** 64n);
  const keys = new Set(targets.map(commitKey));
  const isTarget = (ref: CommitRef): boolean => keys.has(commitKey(ref));
  const cancelled = new Map<LogId, CommitRange[]>();
  const isCancelled = (ref: CommitRef): boolean =>
    cancelled.get(ref.log)?.some((range) => isInRun(range, ref)) === true;
  const later = changesSince(replica, nodes, start).sort((a, b) => Number(timeOf(b) - timeOf(a)));
  for (const ref of later) {
    // An undo that is undone takes nothing back.
    const undone = isCancelled(ref) ? [] : commitsUndoneBy(replica, ref);
    // The undo of older work is new work. And a target's undo of somebody else's work is damage.
    if (!undone.some(({ log, last }) => timeOf({ log, seq: last }) >= start)) continue;
    if (isTarget(ref) && !undone.flatMap(commitsInRange).every(isTarget)) continue;
    const own = { log: ref.log, first: commitsOfChange(history, ref)[0]!.seq, last: ref.seq };
    for (const range of [own, ...undone]) pushTo(cancelled, range.log, range);
  }
  return { isPassedOver: (ref) => isTarget(ref) || isCancelled(ref), isCancelled };
}

/** The last commit of each change, which has its message. */
function changesSince(replica: Replica, nodes: Iterable<NodeId>, start: Hlc): CommitRef[] {
  const { history } = replica;
  const seen = new Set<string>();
  const lasts: CommitRef[] = [];
  for (const node of nodes) {
    for (const { ref } of liveOpLocationsOnNode(replica, node, 'newest first')) {
      if ((history.record(ref)?.hlc ?? 0n) < start) break;
      if (seen.has(commitKey(ref))) continue;
      const parts = commitsOfChange(history, ref);
      for (const part of parts) seen.add(commitKey(part));
      if (history.record(parts.at(-1)!) !== null) lasts.push(parts.at(-1)!);
    }
  }
  return lasts;
}
