/** Finishes a commit that has met a damaged index, without making it twice. */
import { isDamagedIndexError } from '../../core/errors.js';
import type { CommitOutcome, WorkCopy } from './workCopy.js';

export type BeforeWrite = (
  outcome: CommitOutcome,
  notices?: () => Partial<CommitOutcome> | null,
) => void;

/**
 * `commit` reports its outcome to `beforeWrite` before it appends to the log. After the rebuild, the
 * index shows whether that append has happened.
 */
export async function commitDespiteIndexDamage(
  work: Pick<WorkCopy, 'replica' | 'updateFiles'>,
  commit: (beforeWrite: BeforeWrite) => Promise<CommitOutcome>,
): Promise<CommitOutcome> {
  const planned: Parameters<BeforeWrite>[] = [];
  try {
    return await commit((...given) => planned.push(given));
  } catch (error) {
    if (!isDamagedIndexError(error)) throw error;
  }
  const materialised = await work.updateFiles();
  const [outcome, notices] = planned[0] ?? [];
  if (outcome?.commit && work.replica.history.find(outcome.commit.id) !== null)
    return { ...outcome, materialised, ...notices?.() };
  return commit(() => undefined);
}
