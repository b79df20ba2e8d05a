/** The live ops on one worknode, in the order of their stamps. */
import { compareStrings } from '../../core/collections.js';
import { stamp, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import type { Op } from '../../core/model/op.js';
import type { Fold } from './fold.js';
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
 * read each commit again for each of them, once the history is larger than the cache.
 */
export function liveOpsOnNodesExceptText(
  source: Source,
  nodes: readonly NodeId[],
): Iterable<NodeOp> {
  const places = nodes
    .flatMap((node) => opRefsOfNode(source.tables, node))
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
function liveLocation(history: History, touch: NodeOpRef): readonly OpLocation[] {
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
