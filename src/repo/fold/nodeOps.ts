/** The live ops on one worknode, in the order of their stamps. */
import { compareStrings } from '../../core/collections.js';
import { stamp, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import type { Op } from '../../core/model/op.js';
import type { Fold } from './fold.js';
import type { NodeRecord } from './node.js';
import { isUserEdit, type OpGroupCache } from './ops.js';
import type { CommitRef, History } from '../history/history.js';
import type { Tables } from '../index/tables.js';
import { newestOpRefsOfNode, opRefsOfNode, type NodeOpRef } from '../index/touches.js';

export interface OpLocation {
  readonly ref: CommitRef;
  /** The op's index in the commit. */
  readonly index: number;
  readonly at: Stamp;
}

export interface NodeOp extends OpLocation {
  readonly op: Op;
}

export interface StoredOp extends NodeOp {
  readonly live: boolean;
}

interface Source {
  readonly tables: Tables;
  readonly history: History;
  readonly fold: Fold;
}

type Order = 'oldest first' | 'newest first';

/** The positions of the ops. Doesn't read the ops themselves. */
export function* liveOpLocationsOnNode(
  { tables, history }: Source,
  node: NodeId,
  order: Order = 'oldest first',
): Iterable<OpLocation> {
  const touches = (order === 'oldest first' ? opRefsOfNode : newestOpRefsOfNode)(tables, node);
  for (const touch of touches) yield* liveLocation(history, touch);
}

/** Reads the ops. Skips sealed and absent ones, and lists of modification times. */
export function liveOpsOnNode(source: Source, node: NodeId, order?: Order): Iterable<NodeOp> {
  return liveOpsAt(source, liveOpLocationsOnNode(source, node, order));
}

/** Like `liveOpsOnNode`, oldest first. Much faster for a text with a long history. */
export function liveOpsExceptText(source: Source, node: NodeId): Iterable<NodeOp> {
  const touches = opRefsOfNode(source.tables, node).filter(({ isText }) => !isText);
  return liveOpsAmong(source, touches);
}

/**
 * Like `liveOpsExceptText` for many worknodes, commit by commit. One worknode after the other would
 * read each commit again for each of them, once the history is larger than the cache. `newestMax` says how
 * many of a worknode's newest ops are enough.
 */
export function liveOpsOnNodesExceptText(
  source: Source,
  nodes: readonly NodeId[],
  newestMax: (node: NodeId) => number = () => Infinity,
): Iterable<NodeOp> {
  const touchesOf = (node: NodeId, max: number): readonly NodeOpRef[] =>
    max === Infinity
      ? opRefsOfNode(source.tables, node)
      : Iterator.from(newestOpRefsOfNode(source.tables, node)).take(max).toArray();
  const places = nodes
    .flatMap((node) => touchesOf(node, newestMax(node)))
    .flatMap((touch) => (touch.isText ? [] : liveLocation(source.history, touch)));
  return liveOpsAt(
    source,
    places.sort((a, b) => compareStrings(a.at, b.at)),
  );
}

export function liveOpsAmong(source: Source, touches: readonly NodeOpRef[]): Iterable<NodeOp> {
  return liveOpsAt(
    source,
    touches.flatMap((touch) => liveLocation(source.history, touch)),
  );
}

/** The newest live text op of each log. */
export function newestLiveTextOps(
  { tables, history }: Source,
  node: NodeId,
): readonly OpLocation[] {
  const newest = new Map<number, OpLocation>();
  for (const touch of newestOpRefsOfNode(tables, node)) {
    if (!touch.isText || newest.has(touch.log)) continue;
    for (const location of liveLocation(history, touch)) newest.set(touch.log, location);
  }
  return [...newest.values()];
}

/** Empty unless the op is live. */
export function liveLocation(history: History, touch: NodeOpRef): readonly OpLocation[] {
  const found = history.locate(touch);
  if (found?.live !== true) return [];
  return [{ ref: found.ref, index: found.index, at: stamp(touch.time, found.ref.log) }];
}

export function* liveOpsAt(
  { history, fold }: Source,
  places: Iterable<OpLocation>,
): Iterable<NodeOp> {
  for (const place of places) {
    const op = fold.groups.op(history, place.ref, place.index);
    if (op !== null && !isModifiedTimesOp(op)) yield { ...place, op };
  }
}

/** Null if the op isn't here, or isn't readable. */
export function readStoredOp(
  history: History,
  groups: OpGroupCache,
  touch: NodeOpRef,
): StoredOp | null {
  const found = history.locate(touch);
  if (found === null) return null;
  const { ref, index, live } = found;
  const op = groups.op(history, ref, index);
  return op && { op, at: stamp(touch.time, ref.log), ref, index, live };
}

/**
 * The ops on a worknode, without most of the edits that its text has already. Of a log's edits, only
 * the newest has any other effect on the worknode.
 */
export function opRefsWithEffect(
  history: History,
  groups: OpGroupCache,
  id: NodeId,
  { strong }: NodeRecord,
  isInText: (edit: NodeOpRef) => boolean,
): readonly NodeOpRef[] {
  const edited = new Set<number>();
  const timed = new Set<number>();
  const isNeeded = (touch: NodeOpRef): boolean => {
    // Likewise, only its newest list of modification times has an effect.
    if (touch.isTimes && strong === null) {
      if (timed.has(touch.log) || history.locate(touch)?.live !== true) return false;
      timed.add(touch.log);
    }
    if (!touch.isText || !isInText(touch)) return true;
    const stored = edited.has(touch.log) ? null : readStoredOp(history, groups, touch);
    if (stored?.live !== true || !isUserEdit(stored.op)) return false;
    edited.add(touch.log);
    return true;
  };
  return opRefsOfNode(history.tables, id).toReversed().filter(isNeeded).reverse();
}
