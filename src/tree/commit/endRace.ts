/** Ends a lost race for a whole file, by giving it the entry of the group's version. */
import { readRaceNote, writeRaceNote } from '../race/raceNotes.js';
import { unreadSignature, type TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { renderNode } from '../text/renderFile.js';
import { treeEntryOf } from '../write/entryOfShown.js';
import { isUpToDate } from '../write/upToDate.js';
import type { WorkCopy } from './workCopy.js';

/**
 * Ends a race: whatever is at the path counts as the user's change of the group's version. If the
 * group has deleted the file, it is a new one. Call it under the lock.
 */
export async function keepChange(
  work: WorkCopy,
  state: TreeState,
  { node, path }: Pick<TreeEntry, 'node' | 'path'>,
): Promise<void> {
  const { replica } = work;
  const shown = replica.view.record(node).shown ? renderNode(replica, node, path) : null;
  if (shown === null || shown.type === 'folder') {
    if (!replica.view.record(node).shown) await state.store(replica, [], [path]);
    return;
  }
  const executable = shown.type === 'file' && shown.executable;
  const stamp = unreadSignature(executable);
  const entry = treeEntryOf({ path, node, type: shown.type }, shown, work.schemaInForce());
  await state.store(replica, [{ ...state.entries.get(path), ...entry, stamp }]);
  await writeRaceNote(replica.ports.storage, node, null);
}

/** For a file that a command has just overwritten with a version of the user's choice. */
export async function endRace(work: WorkCopy, state: TreeState, path: string): Promise<void> {
  const { replica } = work;
  const known = state.entries.get(path);
  if (known === undefined || known.type === 'folder' || work.followed.name !== null) return;
  if (replica.view.pathOf(known.node) !== path) return;
  const mayHaveLost =
    replica.view.record(known.node).strong !== null && !isUpToDate(replica, known);
  if (mayHaveLost || readRaceNote(replica.ports.storage, known.node) !== null)
    await keepChange(work, state, known);
}
