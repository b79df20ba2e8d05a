/**
 * Lists this copy's changes that others' concurrent work overrode: deletes of files that are still
 * there, moves, names that another worknode has, and edits that wait. `conflicts.ts` lists the same cases; this file
 * selects those in which this copy lost.
 */
import { stamp, stampLog, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import type { Placement } from '../../crdt/tree.js';
import { commitsOfChange, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { groupWriteUnseenBy } from '../commit/keepEdited.js';
import { authorOfWrite } from './chooseSide.js';
import { listConflicts, type Conflict } from './conflicts.js';
import { waitingInDeletedFile } from './deletedEdits.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { joinPath } from '../paths/names.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';
import { childUnseenByDelete } from './treeConflicts.js';

export interface OverriddenChange {
  readonly node: NodeId;
  /**
   * `waiting`: edits of this copy wait. `lacking`: those of others do, though the conflict is gone.
   * `deletedWaiting`: anybody's edits waited in a file that is now deleted.
   */
  readonly kind: 'delete' | 'move' | 'name' | 'waiting' | 'lacking' | 'deletedWaiting';
  /** The path at which it shows. */
  readonly path: string;
  /** The path that it had when this copy deleted it, or that this copy gave it. */
  readonly wanted: string;
  /** The time of this copy's change. */
  readonly at: Stamp;
  /** The time of the change that won. */
  readonly by: Stamp;
  /** The author of that change, if the group decided it. */
  readonly author?: DeviceId;
}

/** For each worknode at most one about its place, and one of each other kind. */
export function overriddenOwnChanges(replica: Replica): readonly OverriddenChange[] {
  const own = replica.author.log;
  if (own === null) return [];
  const found = new Map<string, OverriddenChange>();
  const key = ({ node, kind }: OverriddenChange): string =>
    `${node} ${kind === 'waiting' || kind === 'lacking' ? kind : ''}`;
  for (const conflict of listConflicts(replica)) {
    const each = overriddenIn(replica, conflict, (at) => stampLog(at) === own);
    if (each !== null && found.get(key(each))?.kind !== 'delete') found.set(key(each), each);
  }
  return [...found.values()];
}

function overriddenIn(
  replica: Replica,
  conflict: Conflict,
  isOwn: (at: Stamp) => boolean,
): OverriddenChange | null {
  const { view } = replica;
  const { node, path } = conflict;
  const by = view.record(node).placed?.at ?? '';
  switch (conflict.kind) {
    case 'delete': {
      const deleted = conflict.deletes.findLast((ref) => isOwn(stamp(0n, ref.log)));
      return deleted === undefined ? null : deleteIn(replica, node, path, deleted);
    }
    case 'move': {
      const move = conflict.moves.find(({ at }) => isOwn(at));
      if (move === undefined) return null;
      return { node, kind: 'move', path, wanted: pathOf(replica, move), at: move.at, by };
    }
    case 'name': {
      const placedAt = (other: NodeId): Stamp => view.record(other).placed?.at ?? '';
      const other = conflict.others.find((each) => isOwn(placedAt(each.node)));
      if (other === undefined) return null;
      const at = placedAt(other.node);
      return { node: other.node, kind: 'name', path: other.path, wanted: path, at, by };
    }
    case 'text': {
      const { place, waiting = [] } = conflict;
      const at = [place, ...waiting]
        .filter(({ clash }) => clash.waiting !== undefined)
        .map(({ clash }) => stampOfTextOp(replica, clash.lostBy))
        .filter(isOwn)
        .sort()
        .at(-1);
      const other = stampOfTextOp(replica, place.clash.lostBy);
      if (at === undefined && place.clash.waiting === 'left')
        return { node, kind: 'lacking', path, wanted: path, at: other, by: other };
      if (at === undefined) return null;
      const keptAt = stampOfTextOp(replica, place.clash.keptBy);
      const author = authorOfWrite(replica, node, keptAt);
      return { node, kind: 'waiting', path, wanted: path, at, by: keptAt, author };
    }
    case 'edit': {
      const waiting = waitingInDeletedFile(replica, node).toSorted();
      const author = waiting.findLast(isOwn) ?? waiting.at(-1);
      if (author === undefined) return null;
      // The time of the delete makes this news for a copy that was told that the changes wait.
      const [deleted] = view.record(node).deletes;
      const at = deleted === undefined ? '' : replica.history.stampOf(deleted);
      return { node, kind: 'deletedWaiting', path, wanted: path, at, by: author };
    }
    default:
      return null;
  }
}

function deleteIn(
  replica: Replica,
  node: NodeId,
  path: string,
  deleted: CommitRef,
): OverriddenChange {
  const { fold, history } = replica;
  // The user saw the state before this change. The change's own past may include commits that
  // weren't written to disk yet (`conflictingDeletes.ts`).
  const [first = deleted] = commitsOfChange(history, deleted);
  const before = { log: first.log, seq: first.seq - 1 };
  const was = fold.deletes.placementBy(node, before);
  const news = childUnseenByDelete(replica, node, deleted);
  const decided = groupWriteUnseenBy(replica, node, deleted);
  return {
    node,
    kind: 'delete',
    path,
    wanted: was === null ? path : pathOf(replica, was),
    at: replica.history.stampOf(deleted),
    ...(decided && { author: decided.author }),
    by:
      decided?.at ??
      lastWorkOn(replica, node, before) ??
      (news && lastWorkOn(replica, news, before)) ??
      replica.history.stampOf(deleted),
  };
}

/**
 * The stamp of the newest change to `node` in another log that isn't in the past of `before`; null
 * if there is none.
 */
function lastWorkOn(replica: Replica, node: NodeId, before: CommitRef): Stamp | null {
  const { history, view } = replica;
  const others = [...view.record(node).touches]
    .filter(([log]) => log !== before.log)
    .map(([log, seq]) => ({ log, seq }))
    .filter((ref) => !history.inPast(ref, before));
  const stamps = others.map((ref) => history.stampOf(ref));
  return stamps.sort().at(-1) ?? null;
}

function pathOf({ view }: Replica, { parent, name }: Placement): string {
  return joinPath(lastKnownPath(view, parent), name);
}
