/** Finds out what has changed in a replica since an earlier position. */
import { stampedOps } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import { isControlOp, isTagOp, type Op } from '../../core/model/op.js';
import {
  commitsBeyond,
  frontierNow,
  liveCommitsAfter,
  type Frontier,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { fileEventsFromStrongLog, type FileEventKind, type FileEvent } from '../group/events.js';

/** How far a replica has come, both in the commit logs and in the strong log. */
export interface ReplicaPosition {
  readonly frontier: Frontier;
  /** The index of the last entry of the strong log. */
  readonly strong: number;
}

export function currentReplicaPosition({ history, strong }: Replica): ReplicaPosition {
  return { frontier: frontierNow(history), strong: strong.index };
}

/** What commits and decisions of the group have done to files since then, unordered. */
export async function fileEventsSince(
  replica: Replica,
  { frontier, strong }: ReplicaPosition,
): Promise<readonly FileEvent[]> {
  const events = [...commitEventsSince(replica, frontier)];
  const last = replica.strong.index;
  if (last <= strong) return events;
  return [...events, ...(await fileEventsFromStrongLog(replica, strong, last))];
}

/** True if a commit since then was about devices and their rights. */
export function rightsChangedSince(replica: Replica, before: ReplicaPosition): boolean {
  return rightsChangesSince(replica, before).size > 0;
}

/** The kinds of ops about devices and their rights in the commits since then. */
export function rightsChangesSince(
  { history, fold }: Replica,
  { frontier }: ReplicaPosition,
): ReadonlySet<Op['op']> {
  const kinds = new Set<Op['op']>();
  for (const ref of commitsBeyond(history, frontierNow(history), frontier)) {
    const commit = history.commit(ref);
    for (const { op } of stampedOps(commit, fold.groups.of(commit))) {
      // `seen` is a control op too, but it only refers to a strong entry and changes no right.
      if (isControlOp(op) && op.op !== 'seen') kinds.add(op.op);
    }
  }
  return kinds;
}

/** The file events of ordinary commits after `before`. Excludes the group's decisions. */
export function* commitEventsSince(
  { history, fold }: Replica,
  before: Frontier,
): Iterable<FileEvent> {
  for (const commit of liveCommitsAfter(history, before)) {
    const changes = new Map<NodeId, FileEventKind>();
    for (const { node, op } of fold.groups.nodeOps(commit)) {
      const change = CHANGE_BY_OP[op.op];
      if (change === undefined || isTagOp(op)) continue;
      if (!changes.has(node) || change === 'deleted') changes.set(node, change);
    }
    const { dev: by, hlc } = commit.header;
    for (const [node, change] of changes) yield { node, change, by, hlc };
  }
}

const CHANGE_BY_OP: Partial<Record<Op['op'], FileEventKind>> = {
  create: 'added',
  place: 'moved',
  delete: 'deleted',
  revive: 'added',
  field: 'modified',
  text: 'modified',
};
