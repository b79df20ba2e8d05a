/** Carries out the user's choice for this copy's lost races. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { CommitOutcome, WorkCopy } from '../../tree/commit/workCopy.js';
import { LostSaveError } from '../../tree/commit/lostRace.js';
import { StrongDraft } from '../../tree/commit/strongDraft.js';
import type { ConflictChoice } from '../../tree/conflicts/resolve.js';
import { decideDisputes } from '../../tree/conflicts/decideDisputes.js';
import { editsLostToDelete, settleLostEdits } from '../../tree/conflicts/deletedEdits.js';
import { isUnseen, winnerOf, type RaceDispute } from '../../tree/conflicts/disputes.js';
import { newNonce } from '../group/requests/requests.js';
import { authorText, deviceAndMember } from '../results/authorship.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import type { Committer } from './commitLevel.js';
import { placeOf, takenNumberHint, takenNumbersAmong } from './lostRaces.js';
import { addSavesToDraft } from './savedEdits.js';

const UNSEEN_NAMED_MAX = 10;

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

export async function warnOfUnseen(
  context: Context,
  { replica }: Repository,
  disputes: readonly RaceDispute[],
  choice: ConflictChoice,
): Promise<void> {
  if (['theirs', 'lost', 'both'].includes(choice.take)) return;
  // A sync in the background may have brought further decisions since the user has looked.
  const unseen = disputes.filter(isUnseen);
  for (const dispute of unseen.slice(0, UNSEEN_NAMED_MAX)) {
    const winner = authorText(deviceAndMember(replica, winnerOf(replica, dispute).author));
    await warnEvenIfQuiet(
      context,
      `your choice replaces a version by ${winner} that wn hasn’t shown you: ${placeOf(dispute)}`,
    );
  }
  if (unseen.length > UNSEEN_NAMED_MAX)
    await warnEvenIfQuiet(context, `and ${unseen.length - UNSEEN_NAMED_MAX} more such places`);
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

/** Has the group decide the saves of a file that have lost a race. Null if there are none. */
export async function keepLostSaves(
  { replica }: Repository,
  path: string,
  committer: Committer,
  message: string,
): Promise<CommitOutcome | null> {
  const under = [path];
  const draft = new StrongDraft(replica, newNonce(replica));
  const trial = await replica.blobs.pins
    .during(() => addSavesToDraft(replica, draft, { under }))
    .catch(rethrowIfBug);
  if (!(trial instanceof LostSaveError) || trial.file.path !== path) return null;
  return committer.commit({ message, under, keepsLostSaves: true });
}
