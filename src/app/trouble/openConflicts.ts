/** What is open in this copy. Each view lists these, so that none shows a lost race in another way. */
import { readLostNotes } from '../../tree/commit/lostNotes.js';
import { listConflicts, type Conflict } from '../../tree/conflicts/conflicts.js';
import {
  listCommittedDisputes,
  listDisputes,
  withoutDisputed,
  type RaceDispute,
} from '../../tree/conflicts/disputes.js';
import type { Repository } from '../workspace/repository.js';

export interface OpenConflicts {
  readonly shared: readonly Conflict[];
  readonly races: readonly RaceDispute[];
}

export interface ConflictsOfCopy extends OpenConflicts {
  /** Shared conflicts whose places this copy has all decided. They wait for its strong commit. */
  readonly decided: readonly Conflict[];
}

export async function listRaces(
  { own }: Repository,
  under?: readonly string[],
): Promise<readonly RaceDispute[]> {
  return [...(await listDisputes(own, under)), ...(await listCommittedDisputes(own, under))];
}

export async function listOpenConflicts(
  repository: Repository,
  under?: readonly string[],
): Promise<ConflictsOfCopy> {
  const { replica } = repository;
  const races = await listRaces(repository, under);
  const all = withoutDisputed(replica, listConflicts(replica, under), races);
  const reopened = [...readLostNotes(replica).values()].filter(({ isReopened }) => isReopened);
  const shared = new Set(withoutDisputed(replica, all, reopened));
  return { shared: [...shared], races, decided: all.filter((each) => !shared.has(each)) };
}
