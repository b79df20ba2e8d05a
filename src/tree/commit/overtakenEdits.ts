/**
 * Notices that an ordinary commit arrives with the same change as an uncommitted edit, as when the
 * winner's schedule was faster than its strong commit. The change merges into the loser's file. Without
 * a note, the loser's strong commit would then find nothing to do, and succeed.
 */
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { forEachInSteps } from '../../core/progress.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { pathKey } from '../../crdt/registry.js';
import { editedFields } from '../text/editedFields.js';
import { renderNode } from '../text/renderFile.js';
import { plainTextOf } from '../text/plainText.js';
import { changeSamePlace } from '../text/samePlace.js';
import { bytesBefore } from '../write/mergeWholeContent.js';
import { compareWithDisk } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { isUpToDate } from '../write/upToDate.js';
import { noteOvertakenEdits, type OvertakenEdit } from './saveRecord.js';

/** Call it under the lock, before changes are written to disk. */
export async function findOvertakenEdits(input: WritePlanInput): Promise<void> {
  const { replica, state } = input;
  if (state.entries.size === 0) return;
  const edits: OvertakenEdit[] = [];
  await forEachInSteps(replica.progress, 'comparing', replica.dirtyNodes(), (node) => {
    // The file may be unreadable.
    const edit = orNull(() => overtakenEditOf(input, node));
    if (edit !== null) edits.push(edit);
  });
  await noteOvertakenEdits(replica, edits);
}

function overtakenEditOf(input: WritePlanInput, node: NodeId): OvertakenEdit | null {
  const { replica, dir, state, schema } = input;
  const known = state.entryOf(node);
  if (known?.type !== 'file' || isUpToDate(replica, known)) return null;
  const seen = compareWithDisk(dir, known);
  if (seen.is !== 'edited') return null;
  const { path } = known;
  const shown = renderNode(replica, node, path);
  if (shown?.type !== 'file' || shown.hash === known.hash) return null;
  const { strong, touches } = replica.view.record(node);
  const fields = editedFields(input, known);
  const writes = fields.flatMap((at) => strong?.fields.get(pathKey(at)) ?? []);
  const isSame = shown.hash === seen.file.hash;
  const edit = { node, path, timeMs: input.nowMs() };
  // `../write/racedEdits.ts` handles a decision.
  if (writes.some(({ released }) => released === null)) return null;
  if (writes.some(({ author }) => author === replica.device) || schema.isLog(path)) return null;
  const overlap = isSame
    ? 'all'
    : overlapOf(path, [bytesBefore(replica, known), shown.read(), seen.file.bytes]);
  if (overlap === 'none') return null;
  const ownSeq = touches.get(replica.author.log ?? '') ?? -1;
  const byOrdinary = { isMerged: overlap === 'part', ownSeq, fields };
  return { ...edit, index: replica.strong.index, byOrdinary };
}

/** How much of the user's edit is at places that the arriving version changes, too. */
function overlapOf(
  path: string,
  versions: readonly [base: Uint8Array | null, theirs: Uint8Array | null, mine: Uint8Array | null],
): 'none' | 'part' | 'all' {
  const [base = null, earlier = null, later = null] = versions.map(plainTextOf);
  if (base === null || earlier === null || later === null) return 'none';
  if (!changeSamePlace(base, earlier, later)) return 'none';
  const { text, clashes } = mergeFile(path, { base, earlier, later });
  return clashes.length === 0 && text === earlier ? 'all' : 'part';
}
