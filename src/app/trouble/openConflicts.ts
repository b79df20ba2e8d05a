/** What is open in this copy. Each view lists these, so that none shows a lost race in another way. */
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

export async function listRaces(
  { own }: Repository,
  under?: readonly string[],
): Promise<readonly RaceDispute[]> {
  return [...(await listDisputes(own, under)), ...(await listCommittedDisputes(own, under))];
}

export async function listOpenConflicts(
  repository: Repository,
  under?: readonly string[],
): Promise<OpenConflicts> {
  const { replica } = repository;
  const races = await listRaces(repository, under);
  return { shared: withoutDisputed(replica, listConflicts(replica, under), races), races };
}
