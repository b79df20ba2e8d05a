/** Lost races in the conflicts file and on the board, where an answer may come long after the list. */
import { WnError } from '../../core/errors.js';
import type { Replica } from '../../repo/replica.js';
import type { RaceDispute } from '../../tree/conflicts/disputes.js';
import type { ConflictChoice } from '../../tree/conflicts/resolve.js';
import { disputeResult } from '../results/dispute.js';
import { resolveDisputes } from '../strong/resolveRaces.js';
import type { ConflictNote } from './conflictNotes.js';
import { keyOf } from './questions.js';
import type { Repository } from '../workspace/repository.js';
import { listRaces } from './openConflicts.js';

/** The key changes with either version, so that no answer replaces a version that it hasn't seen. */
export function noteOfRace(replica: Replica, dispute: RaceDispute): ConflictNote {
  const conflict = disputeResult(replica, dispute);
  const { id, kind, field, place, mine, theirs } = conflict;
  const key = keyOf([id, kind, field, place?.line, mine, theirs]);
  return { key, node: dispute.node, conflict, isRace: true };
}

/** Changes only the file. Throws `not_found` if the place is no longer as it was shown. */
export async function answerRace(
  repository: Repository,
  { key, conflict }: ConflictNote,
  choice: ConflictChoice,
): Promise<void> {
  const races = await listRaces(repository, [conflict.path]);
  const decided = races.filter((each) => noteOfRace(repository.replica, each).key === key);
  if (decided.length === 0)
    throw new WnError('not_found', 'this conflict has changed', { safe: 'nothing was changed' });
  await resolveDisputes(repository, decided, choice);
}
