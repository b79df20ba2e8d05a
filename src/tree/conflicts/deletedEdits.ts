/**
 * Finds edits that a strong delete removed without having seen them. Such a delete is final, so the
 * edit can't win as it would against an ordinary one. It is a conflict instead, until somebody
 * deletes the file again or brings it back as a new file.
 */
import type { NodeId } from '../../core/model/ids.js';
import { shownFields } from '../../crdt/registry.js';
import type { OpSink } from '../../repo/draft.js';
import { isUnseenByStrongDelete, liveOpsOnNode, type NodeOp } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { isKeepingOp } from '../commit/keepEdited.js';
import type { CrdtName } from '../fields/field.js';
import { fieldChangeOps } from '../fields/fieldOps.js';
import { textOps } from '../text/textOps.js';

/** The newest such edit of each log. None for a folder, whose new files stay by themselves. */
export function editsLostToStrongDelete(replica: Replica, node: NodeId): readonly NodeOp[] {
  const { view, fold, history } = replica;
  const record = view.record(node);
  if (record.strong?.deleted !== true || view.typeOf(node) === 'folder') return [];
  const isUnseen = isUnseenByStrongDelete(fold, history, node, record);
  const edits = [...liveOpsOnNode(replica, node)].filter(
    ({ op, ref }) => op.op !== 'delete' && !isKeepingOp(op) && isUnseen(ref),
  );
  return [...new Map(edits.map((edit) => [edit.ref.log, edit])).values()];
}

/** Ends the conflict. With `restore`, also creates a file with the content that includes the edits. */
export function settleLostEdits(
  replica: Replica,
  draft: OpSink,
  node: NodeId,
  restore: boolean,
): void {
  const { view, fold } = replica;
  const { placed, fields, document } = view.record(node);
  draft.add({ op: 'delete', node });
  if (!restore || placed === null) return;
  const copy = draft.create(placed.parent, placed.name, view.typeOf(node));
  const text = fold.documents.text(node, document);
  for (const op of text === '' ? [] : textOps(replica, copy, [], [[0, text]])) draft.add(op);
  for (const { path, type, value } of shownFields(fields)) {
    const crdt = type.name as CrdtName;
    for (const op of fieldChangeOps(replica, copy, path, crdt, undefined, value)) draft.add(op);
  }
}
