/** Leaves the changes out of an ordinary commit that only the group can take, or that have lost a race. */
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import { whyDeleteIgnored, whyEditNeedsStrong } from '../fields/owned.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { editsOwnedField } from '../text/editedFields.js';
import { LOST_A_RACE, toDecideAt, UnmergedFileError } from './lostRace.js';
import type { RecordState } from './record.js';
import { isCreatedOrOwnedByStrongLog } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { heldPath } from '../paths/holds.js';

/**
 * The edit has lost a race against a strong delete, so a strong commit throws `conflict`. A save
 * leaves out an edit that needed a strong commit: as a new file, the edit would win after all.
 */
export function refusesEditOfDeleted(recording: RecordState, entry: TreeEntry): boolean {
  const { replica, draft, literal, isSave } = recording;
  const [newest] = replica.strong.history.commits({ node: entry.node });
  if (literal || newest?.author === replica.device) return false;
  if (draft.whole) throw new UnmergedFileError(replica, entry);
  if (!isSave || !editsOwnedField(recording, entry)) return false;
  leaveOutDisputed(recording, entry.path);
  return true;
}

/** Leaves out a file if only a strong commit may record its edits, and reports it. */
export function refusesOwned(
  recording: RecordState,
  node: NodeId,
  path: string,
  written: readonly FieldPath[],
  isNew = false,
): boolean {
  const { replica, draft, needStrong, schema, raced, isSave } = recording;
  if (draft.whole) return false;
  const { strong } = replica.view.record(node);
  const why = whyEditNeedsStrong(strong, path, written, isNew ? null : schema);
  const isDisputed = raced.has(node) && (why !== null || isSave);
  if (isDisputed) leaveOutDisputed(recording, path);
  else if (why !== null) needStrong.push(why);
  return isDisputed || why !== null;
}

export function leaveOutDisputed({ refused }: RecordState, path: string): void {
  refused.push(heldPath('lost_race', path, { message: LOST_A_RACE, repair: toDecideAt(path) }));
}

/** A file that the group has made or changed at the path of a new one, and that waits to be written. */
export function decidedFileAt(
  { view }: Replica,
  { path, type }: { readonly path: string; readonly type: string | undefined },
): NodeId | null {
  const entry = view.entry(path);
  const strong = entry && entry.type === type ? view.record(entry.node).strong : null;
  return strong !== null && isCreatedOrOwnedByStrongLog(strong) ? entry!.node : null;
}

/** An ordinary file that others have moved just comes back at its new path. */
export function mayDisputeDelete({ view }: Replica, { node, path, type }: TreeEntry): boolean {
  const { shown, strong } = view.record(node);
  if (type === 'folder' || !shown) return false;
  return view.pathOf(node) === path || whyDeleteIgnored(strong) !== null;
}
