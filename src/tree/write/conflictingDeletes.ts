/**
 * Handles files and folders that the user deleted or moved on disk while others' changes to them
 * arrived. The user's commit has those changes in its past, so a plain delete would discard work
 * that the user never saw. Instead, one commit records the delete, and the next one reverts it. So
 * the file stays, and every device lists the delete as a conflict (`repo/fold/deletes.ts`).
 */
import type { NodeId } from '../../core/model/ids.js';
import type { OpSink } from '../../repo/draft.js';
import { deletedEntries } from '../scan/leftOut.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { isUpToDate, rendersToRecordedHash } from './upToDate.js';
import type { DetectedMoves, Findings } from '../scan/moves.js';
import { baseName, parentPath, parseSuffixedName } from '../paths/names.js';
import { whyDeleteIgnored } from '../fields/owned.js';
import { baseHasPendingCommits } from '../text/editedBase.js';
import type { WritePlanInput } from './plan.js';

type Places = Pick<WritePlanInput, 'replica' | 'state'>;

/**
 * Starts a draft with a separate commit for the user's deletes and moves that conflict with
 * incoming changes. Call it before adding the rest of the scan. Returns the vanished entries that
 * others have changed, which the rest of the draft must revive.
 */
export function addConflictingDeletesAndMoves(
  places: Places,
  draft: OpSink,
  findings: Findings,
): ReadonlySet<TreeEntry> {
  if (draft.whole) return new Set();
  const { replica, state } = places;
  const before = draft.size;
  const [{ added }, { moved }] = [findings.found, findings.moves];
  const staying = deletedEntries(findings).filter((entry) => isKeptByOthers(places, entry));
  for (const entry of staying)
    for (const node of nodesUnitedWithEntry(places, entry)) draft.add({ op: 'delete', node });
  const placeAgain = (node: NodeId): void => {
    const { placed } = replica.view.record(node);
    if (placed !== null) draft.add({ op: 'place', node, parent: placed.parent, name: placed.name });
  };
  for (const [path, entry] of moved)
    if (wasMovedElsewhere(places, moved, path, entry)) placeAgain(entry.node);
  // A folder that others have deleted stays if the user has made something in it.
  const folders = added.flatMap(({ path }) => state.entries.get(parentPath(path))?.node ?? []);
  for (const node of new Set(folders)) if (!replica.view.record(node).shown) placeAgain(node);
  if (draft.size > before) draft.endPart();
  return new Set(staying);
}

/** Whether the user had seen everything that shows at the path of a deleted entry. */
export function hadSeenCurrentVersion(places: Places, entry: TreeEntry): boolean {
  const { replica } = places;
  const isRemade = baseHasPendingCommits(replica, entry) && rendersToRecordedHash(replica, entry);
  return (isRemade || isUpToDate(replica, entry)) && isWhereItWas(places, entry);
}

/** An entry's worknode, and those united with it that have no file of their own. */
export function nodesUnitedWithEntry(
  { replica, state }: Places,
  { node }: TreeEntry,
): readonly NodeId[] {
  // Most workspaces have no two worknodes of one name, and a look-up for each file would add up.
  const [namesakes] = replica.index.namesakeGroups();
  const united = namesakes === undefined ? [] : (replica.view.entryOf(node)?.united ?? []);
  return [node, ...united.filter((twin) => twin !== node && state.pathOf(twin) === null)];
}

/** Whether others' work keeps a file that the user deleted. */
function isKeptByOthers(places: Places, entry: TreeEntry): boolean {
  const { shown, strong } = places.replica.view.record(entry.node);
  return shown && whyDeleteIgnored(strong) === null && !hadSeenCurrentVersion(places, entry);
}

/**
 * Whether others have moved an entry elsewhere than the user did. An entry that only followed its
 * folder wasn't moved by the user.
 */
function wasMovedElsewhere(
  places: Places,
  moved: DetectedMoves['moved'],
  path: string,
  entry: TreeEntry,
): boolean {
  const folder = parentPath(path);
  const now = moved.get(folder)?.node ?? recordedFolderNode(places, folder);
  const isSameFolder = now !== null && now === recordedFolderNode(places, parentPath(entry.path));
  if (isSameFolder && baseName(path) === baseName(entry.path)) return false;
  return !isWhereItWas(places, entry) && places.replica.view.pathOf(entry.node) !== path;
}

/** Whether a worknode still has the folder and name that its entry recorded. */
function isWhereItWas({ replica, state }: Places, { node, path }: TreeEntry): boolean {
  const { placed } = replica.view.record(node);
  if (placed === null) return true;
  const name = baseName(path);
  if (placed.name !== name && placed.name !== parseSuffixedName(name)?.name) return false;
  const folder = recordedFolderNode({ replica, state }, parentPath(path));
  if (folder === null || folder === placed.parent) return true;
  return replica.view.entryOf(folder)?.united.includes(placed.parent) === true;
}

/** The worknode of the folder that was at a path. */
export function recordedFolderNode({ replica, state }: Places, path: string): NodeId | null {
  return path === '' ? replica.root : (state.entries.get(path)?.node ?? null);
}
