/** The steps from the changes on disk to a checked draft. Ordinary and strong commits share them. */
import type { OpSink } from '../../repo/draft.js';
import { writePrivateRecord } from '../private/record.js';
import { withoutMassChange } from '../scan/massChange.js';
import { noteScannedOwners } from '../snapshot/owners.js';
import type { WritePlanInput } from '../write/plan.js';
import { checkDraft } from './checkDraft.js';
import type { CommitOptions } from './commitTypes.js';
import { requireMatch, requireKnownHolds } from './fallbacks.js';
import { besideHeldEdits } from './heldEdits.js';
import { checkScan } from './hookPoints.js';
import { pendingPartsAmong } from './pendingParts.js';
import { addScanToDraft } from './record.js';
import { findRevertedPaths } from './revertedFiles.js';
import { isLiteral, storeHeldSaves } from './staleSavePolicy.js';
import type { WorkCopy, WorkCopyOptions } from './workCopy.js';
import { findMeantChanges, holdChanges, isByUser } from './holdSteps.js';
import { HoldsOfRun } from './holdRecord.js';

/** Needs the writer lock. Commits nothing, so a failure in any step leaves the history as it was. */
export async function draftChangesOnDisk(
  work: WorkCopy,
  { guard, onRecorded }: WorkCopyOptions,
  input: WritePlanInput,
  draft: OpSink,
  options: CommitOptions,
) {
  const { replica, dir, state, schema } = input;
  const { storage } = replica.ports;
  const places = { replica, dir, state, commitsEachSave: work.commitsEachSave };

  // Find the changes, without secrets and large new files. The scan is a full one if others will rely
  // on a strong commit, or if nobody looks at the result of an automatic one.
  const isFull = draft.whole || options.save === 'automatic';
  const memory = options.under ? undefined : await work.keeper?.recall(state.entries, isFull);
  const holds = new HoldsOfRun(places, options.under);
  const selection = { ...options, keepsPaths: draft.whole, schema, memory, holds };
  const folder = { work, state, guard };
  const changes = await findMeantChanges(folder, selection);
  const { found, moves, unsynced, privateRecord, secrets } = changes;

  // Store what the scan has learnt first, because it holds even if a later step fails.
  await writePrivateRecord(storage, privateRecord);
  await noteScannedOwners(places, found);
  options.onUnsynced?.(unsynced);

  // Leave out what must stay here. A mass change is counted without that, but with what only waits for it.
  const { held, pending } = await pendingPartsAmong(places, changes, options);
  const known = [...held, ...(options.heldBefore ?? [])];
  const { saves, ...fresh } = await holdChanges(folder, changes, selection, known);
  if (!isLiteral(selection)) await storeHeldSaves(input, changes, saves, options.under);
  const { heldBack, ...limited } = await withoutMassChange(storage, state.entries, fresh, options);
  const isAutomatic = options.automatic === true && !draft.whole;
  const beside = isAutomatic ? besideHeldEdits(work, places, holds, moves, limited, options) : null;
  const taken = beside ?? limited;

  // Make the ops and check them. The user's hook runs after the reading, so a save during it shows.
  const recorded = await addScanToDraft(input, draft, options, taken, secrets, saves.opened);
  if (beside !== null) requireKnownHolds(beside.lateCausesAmong(recorded.refused));
  const mismatched = requireMatch(options, await checkDraft(places, draft, recorded));
  if (draft.size > 0 && !options.skipsCheck) await checkScan(work, taken.found, recorded.refused);

  const refused = isAutomatic ? await holds.store(recorded.refused) : recorded.refused;
  // A strong commit may still fail.
  if (!isAutomatic && !draft.whole && (isByUser(options) || options.save !== undefined))
    await holds.endAllBut(refused);
  await onRecorded?.({
    state,
    taken,
    refused: recorded.refused,
    mismatched,
    shared: secrets.shared,
  });
  const reverted = options.restored ? [] : findRevertedPaths(places, taken, recorded);
  return { ...recorded, refused, heldBack, reverted, pending, listed: saves.listed };
}
