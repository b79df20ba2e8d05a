/**
 * Finds edits that a strong delete removed without having seen them. Such a delete is final, so the
 * edit can't win as it would against an ordinary one. It is a conflict instead, until somebody
 * deletes the file again or brings it back as a new file. So are changes that waited in a deleted
 * file, because the author of the delete never had them in it.
 */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { shownFields } from '../../crdt/registry.js';
import type { OpSink } from '../../repo/draft.js';
import { isUnseenByStrongDelete, liveOpsOnNode, type NodeOp } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { isKeepingOp } from '../commit/keepEdited.js';
import type { CrdtName } from '../fields/field.js';
import { fieldChangeOps } from '../fields/fieldOps.js';
import { rangesOverlap, type OpenClash, type TextWithClashes } from '../../crdt/text/clashes.js';
import { isChoiceFor } from '../paths/choiceCommits.js';
import { mergedWholeText, openPlacesOf, wholeTextPlaces } from '../race/wholeTextPlaces.js';
import { endWaitingOps, textWithWaiting } from '../text/hiddenWaiting.js';
import { textOps } from '../text/textOps.js';
import { stampOfTextOp } from '../text/wholeTextWrites.js';

/** The times of the edits that a deleted file takes with it, at most one of each log. */
export function editsLostToDelete(replica: Replica, node: NodeId): readonly Stamp[] {
  const unseen = editsLostToStrongDelete(replica, node).map(({ at }) => at);
  const all = [...waitingInDeletedFile(replica, node), ...unseen].sort();
  return [...new Map(all.map((at) => [stampLog(at), at])).values()];
}

/** The times of the changes that waited in a file when it was deleted. */
export function waitingInDeletedFile(replica: Replica, node: NodeId): readonly Stamp[] {
  const { view, fold } = replica;
  const { shown, deletes, strong } = view.record(node);
  if (shown || (deletes.length === 0 && strong?.deleted !== true)) return [];
  const [strongText] = fold.wholeTexts.strongTexts(node);
  const clashes =
    strongText === undefined
      ? fold.documents.clashes(node)
      : (waitingInWholeText(replica, node)?.clashes ?? []);
  return clashes
    .filter(({ waiting }) => waiting !== undefined)
    .map(({ lostBy }) => stampOfTextOp(replica, lostBy));
}

/** For a deleted file that the group has decided at some time. */
function waitingInWholeText(replica: Replica, node: NodeId): TextWithClashes | null {
  const places = wholeTextPlaces(replica, node);
  if (places === null) return null;
  if (replica.view.record(node).deletes.some((ref) => isChoiceFor(replica, node, ref))) return null;
  const open = openPlacesOf(places);
  const isFree = ({ range }: OpenClash): boolean =>
    !open.some((clash) => rangesOverlap(clash.range, range));
  return { text: places.text, clashes: places.clashes.filter(isFree) };
}

/** The newest such edit of each log. None for a folder, whose new files stay by themselves. */
function editsLostToStrongDelete(replica: Replica, node: NodeId): readonly NodeOp[] {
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
  const hasWaiting = waitingInDeletedFile(replica, node).length > 0;
  const whole = hasWaiting ? waitingInWholeText(replica, node) : null;
  const inDocument = hasWaiting ? textWithWaiting(replica, node)?.value : undefined;
  const waiting = whole === null ? inDocument : mergedWholeText(whole);
  const text = typeof waiting === 'string' ? waiting : fold.documents.text(node, document);
  for (const op of hasWaiting ? endWaitingOps(replica, node) : []) draft.add(op);
  draft.add({ op: 'delete', node });
  if (!restore || placed === null) return;
  const copy = draft.create(placed.parent, placed.name, view.typeOf(node));
  for (const op of text === '' ? [] : textOps(replica, copy, [], [[0, text]])) draft.add(op);
  for (const { path, type, value } of shownFields(fields)) {
    if (hasWaiting && path[0] === ATTRIBUTE.body) continue;
    const crdt = type.name as CrdtName;
    for (const op of fieldChangeOps(replica, copy, path, crdt, undefined, value)) draft.add(op);
  }
}
