/** Brings the folder of a copy that follows no tag to the newest state. */
import { updateLostNotes } from './lostNotes.js';
import { unmarkUnchangedFiles } from '../write/batches.js';
import { findEditsInTheWay, putAside, putsEditsAside } from '../write/editsInTheWay.js';
import { materialise, type MaterialiseResult } from '../write/materialise.js';
import type { WritePlanInput } from '../write/plan.js';
import { keepEditedFiles } from './keepEdited.js';
import { commitFormMerges } from './mergeForms.js';
import { findOvertakenEdits } from './overtakenEdits.js';
import { uniteEqualLinks } from './uniteLinks.js';
import { uniteNewNotes } from './uniteNewNotes.js';
import type { WorkCopy } from './workCopy.js';

/** Call it under the writer lock. */
export async function writeView(
  input: WritePlanInput,
  { signer, onAside, heldFiles }: Pick<WorkCopy, 'signer' | 'onAside' | 'heldFiles'>,
): Promise<MaterialiseResult> {
  const { replica, state } = input;
  await updateLostNotes(input);
  await unmarkUnchangedFiles(input);
  if (putsEditsAside(replica))
    await putAside(input, findEditsInTheWay(input, heldFiles(state).nodes), onAside);
  // These commits may open or close conflicts.
  await keepEditedFiles(replica, signer);
  await commitFormMerges(input, signer);
  await uniteNewNotes(input, signer);
  await uniteEqualLinks(input, signer);
  await findOvertakenEdits(input);
  const held = heldFiles(state);
  const added = await held.addMissing(input);
  const result = await materialise(input, added === 0 ? held : heldFiles(state));
  const incomplete = [...result.incomplete, ...(held.incomplete ?? [])];
  return { ...result, written: result.written + added, incomplete };
}
