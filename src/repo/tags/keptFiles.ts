/**
 * Keeps the files of `wn purge --keep` in the tags that had them. The purge erases their worknodes,
 * and commits their content as new ones, which no earlier tag includes. So its author then signs a
 * record of which worknode replaces which.
 */
import type { NodeId } from '../../core/model/ids.js';
import { liveOpsOnNode, liveOpsExceptText } from '../fold/nodeOps.js';
import { strongIndexSeenAt } from '../fold/seen.js';
import { stampTime } from '../../core/model/hlc.js';
import { includes, type Frontier } from '../history/frontier.js';
import type { CommitRef } from '../history/history.js';
import type { AcceptedOrder } from '../history/purgeOrders.js';
import type { LaterNodes } from '../past/past.js';
import type { ReplicaState } from '../replicaState.js';
import { keptFilesInOp, type KeptFiles, type StoredMoment } from './format.js';
import { hadRightToTag } from './moves.js';

interface KeptRecord extends KeptFiles {
  readonly ref: CommitRef;
  /** False if its author may not change tags. It then only says that the purge is complete. */
  readonly counts: boolean;
}

/** The orders with `--keep` after the first `known`. Each has its record, or null if none is here. */
export function keepingOrders(
  replica: ReplicaState,
  known: number,
): ReadonlyMap<AcceptedOrder, KeptRecord | null> {
  const { history, root, purges } = replica;
  const orders = purges.all.slice(known).filter(({ targets }) => targets.keeps);
  const records = new Map<AcceptedOrder, KeptRecord | null>(orders.map((order) => [order, null]));
  const open = new Map(orders.map((order) => [order.targets.salt, order]));
  if (open.size === 0) return records;
  for (const { op, ref, at } of liveOpsOnNode(replica, root, 'newest first')) {
    const kept = keptFilesInOp(op);
    const order = kept && open.get(kept.order);
    if (!kept || !order || history.log(ref.log)?.dev !== order.author) continue;
    const { cap } = kept;
    const signed = { author: order.author, hlc: stampTime(at), ref };
    const counts = cap !== null && hadRightToTag(replica, { ...signed, cap });
    records.set(order, { ...kept, ref, counts });
    open.delete(kept.order);
    if (open.size === 0) break;
  }
  return records;
}

/** The worknodes that replace purged files of a tagged state, whose commits `frontier` has. */
export function replacementsIn(
  replica: ReplicaState,
  state: StoredMoment,
  frontier: Frontier,
): readonly LaterNodes[] {
  const { history } = replica;
  const replacements: LaterNodes[] = [];
  const added = new Set<NodeId>();
  const isTagged = (node: NodeId): boolean =>
    added.has(node) || wasThere(replica, node, frontier, state.entry?.index ?? 0);
  for (const record of keepingOrders(replica, state.purges).values()) {
    if (record?.counts !== true) continue;
    const files = record.files.filter(({ purged }) => isTagged(purged)).map(({ kept }) => kept);
    for (const node of files) added.add(node);
    if (files.length === 0) continue;
    replacements.push({
      nodes: files,
      frontier: history.frontierOf(record.ref),
      strongIndex: strongIndexSeenAt(history, record.ref),
    });
  }
  return replacements;
}

/** The fold hides a purged worknode, but the stand-ins of its ops still have their kinds. */
function wasThere(
  replica: ReplicaState,
  node: NodeId,
  frontier: Frontier,
  strongIndex: number,
): boolean {
  const strong = replica.strong.history.nodeAt(node, strongIndex);
  if (strong?.deleted === true) return false;
  let isThere = strong?.created != null;
  for (const { op, ref } of liveOpsExceptText(replica, node)) {
    if (!includes(frontier, ref)) continue;
    if (op.op === 'create' || op.op === 'revive') isThere = true;
    else if (op.op === 'delete') isThere = false;
  }
  return isThere;
}
