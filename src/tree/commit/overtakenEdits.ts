/**
 * Notices that a decision of the group has the same bytes as an uncommitted edit, as when two devices
 * both change `build: 7` to `build: 8`. The file then counts as unchanged. Without a note, the loser's
 * strong commit would find nothing to do, and succeed.
 */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { forEachInSteps } from '../../core/progress.js';
import { pathKey } from '../../crdt/registry.js';
import { editedFields } from '../text/editedFields.js';
import { renderNode } from '../text/renderFile.js';
import { compareWithDisk } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { noteOvertakenEdits, type OvertakenEdit } from './saveRecord.js';

/** Call it under the lock, before changes are written to disk. */
export async function findOvertakenEdits(input: WritePlanInput): Promise<void> {
  const { replica, state } = input;
  if (replica.strong.index === 0 || state.entries.size === 0) return;
  const edits: OvertakenEdit[] = [];
  await forEachInSteps(replica.progress, 'comparing', replica.dirtyNodes(), (node) => {
    // The file may be unreadable.
    const edit = orNull(() => overtakenEditOf(input, node));
    if (edit !== null) edits.push(edit);
  });
  await noteOvertakenEdits(replica, edits);
}

function overtakenEditOf(input: WritePlanInput, node: NodeId): OvertakenEdit | null {
  const { replica, dir, state } = input;
  const strong = state.pathOf(node) === null ? null : replica.view.record(node).strong;
  const known = strong === null ? undefined : state.entryOf(node);
  if (strong === null || known?.type !== 'file') return null;
  const seen = compareWithDisk(dir, known);
  if (seen.is !== 'edited') return null;
  const shown = renderNode(replica, node, known.path);
  if (shown?.type !== 'file' || shown.hash !== seen.file.hash) return null;
  const write = editedFields(input, known)
    .map((field) => strong.fields.get(pathKey(field)))
    .find((field) => field?.released === null && field.author !== replica.device);
  return write ? { node, path: known.path, index: write.index, timeMs: input.nowMs() } : null;
}
