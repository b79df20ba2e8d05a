/** Runs push, pull and sync and reports the result. `syncLoop.ts` has the order of the steps. */
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { openRepositoryToHeal } from '../workspace/repository.js';
import type { Outcome } from '../workspace/outcome.js';
import { heldBackError, reportSync } from './reportStep.js';
import { SyncLoop } from './syncLoop.js';
import type { SynchroniseOptions, SyncResult } from './types.js';
import { checkBeforeSync, explainDamage } from './healStep.js';

/**
 * If the only remote fails, throws its error. If some of several fail, or commits are refused, the
 * exit code is 3. The learned remotes count as one, which fails if none of them answers.
 */
export async function synchronise(
  context: Context,
  options: SynchroniseOptions,
): Promise<Outcome<SyncResult>> {
  const repository = await openRepositoryToHeal(context);
  await context.warm?.beforeExchange(options.remotes);
  const budget = new UpkeepBudget(options.isScheduled === true ? 'schedule' : 'command');
  await checkBeforeSync(context, repository, { budget });
  const loop = new SyncLoop(context, repository, options, budget);
  const ending = loop
    .run()
    .then((exchange) => reportSync({ context, repository, options }, exchange))
    .finally(async () => {
      if (loop.committed && options.isScheduled !== true) await refreshConflictsFile(repository);
    })
    .catch((error: unknown) => explainDamage(repository, error));
  const outcome = await ending.catch(rethrowIfBug);
  // A commit that is held back doesn't keep other people's changes from arriving.
  if (loop.committed?.heldBack) throw heldBackError(loop.committed.heldBack, outcome);
  return ending;
}
