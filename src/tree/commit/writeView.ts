/** Brings the folder of a copy that follows no tag to the newest state. */
import type { Signer } from '../../core/model/crypto.js';
import { updateLostNotes } from './lostNotes.js';
import type { TreeState } from '../snapshot/state.js';
import { unmarkUnchangedFiles } from '../write/batches.js';
import {
  findEditsInTheWay,
  putAside,
  putsEditsAside,
  type AsideListener,
} from '../write/editsInTheWay.js';
import type { HeldFiles } from '../write/held.js';
import { materialise, type MaterialiseResult } from '../write/materialise.js';
import type { WritePlanInput } from '../write/plan.js';
import { keepEditedFiles } from './keepEdited.js';
import { commitFormMerges } from './mergeForms.js';
import { findOvertakenEdits } from './overtakenEdits.js';
import { uniteNewNotes } from './uniteNewNotes.js';

interface ViewWriter {
  readonly signer: () => Promise<Signer>;
  readonly onAside: AsideListener;
  readonly heldFiles: (state: TreeState) => HeldFiles;
}

/** Call it under the writer lock. */
export async function writeView(
  input: WritePlanInput,
  { signer, onAside, heldFiles }: ViewWriter,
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
  await findOvertakenEdits(input);
  return materialise(input, heldFiles(state));
}
