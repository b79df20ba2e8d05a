/** Carries out the user's choice for this copy's lost races. */
import { WnError } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import type { ConflictChoice } from '../../tree/conflicts/resolve.js';
import { decideDisputes } from '../../tree/conflicts/decideDisputes.js';
import { editsLostToDelete, settleLostEdits } from '../../tree/conflicts/deletedEdits.js';
import type { RaceDispute } from '../../tree/conflicts/disputes.js';
import type { Repository } from '../workspace/repository.js';
import { takenNumberHint, takenNumbersAmong } from './lostRaces.js';

/** Commits none of the changes. Throws `conflict` for a choice that keeps a taken number. */
export async function resolveDisputes(
  { own, replica }: Repository,
  disputes: readonly RaceDispute[],
  choice: ConflictChoice,
): Promise<void> {
  const chosen = disputes.flatMap((dispute): readonly RaceDispute[] => {
    if (choice.take === 'mine' || choice.take === 'kept') return [dispute];
    if (choice.take !== 'value' || dispute.kind !== 'field') return [];
    return [{ ...dispute, mine: { crdt: 'register', value: Number(choice.text) } }];
  });
  const [taken] = await takenNumbersAmong(replica, chosen);
  if (taken !== undefined) {
    throw new WnError('conflict', `${taken.name} in ${taken.path} would give a number out twice`, {
      safe: 'nothing was changed',
      hint: takenNumberHint(taken),
    });
  }
  await decideDisputes(own, disputes, choice);
  await endOwnLostEdits(own, disputes);
}

/** A move that was committed before the delete arrived is a shared conflict, which the choice ends, too. */
async function endOwnLostEdits(own: WorkCopy, disputes: readonly RaceDispute[]): Promise<void> {
  const { replica } = own;
  const isOwn = (at: Stamp): boolean => replica.history.log(stampLog(at))?.dev === replica.device;
  const nodes = disputes.flatMap(({ kind, node }) => {
    const edits = kind === 'delete' ? editsLostToDelete(replica, node) : [];
    return edits.length > 0 && edits.every(isOwn) ? node : [];
  });
  if (nodes.length === 0) return;
  await own.change(null, (draft) => {
    for (const node of nodes) settleLostEdits(replica, draft, node, false);
  });
}
