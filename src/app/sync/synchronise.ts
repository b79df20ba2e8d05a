/** Runs push, pull and sync in three steps: commit, exchange, report. */
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { openRepositoryToHeal } from '../workspace/repository.js';
import type { Outcome } from '../workspace/outcome.js';
import { chooseRemotes } from './chooseRemotes.js';
import { commitBeforeExchange } from './commitStep.js';
import { exchangeInRounds } from './exchangeStep.js';
import { heldBackError, reportSync } from './reportStep.js';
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
  const budget = new UpkeepBudget(options.isScheduled === true ? 'schedule' : 'command');
  await checkBeforeSync(context, repository, { budget });
  const committed = await commitBeforeExchange(context, repository, options);
  const remotes = await chooseRemotes(repository, options);
  const exchanging = exchangeInRounds(context, repository, options, remotes, committed, budget);
  const ending = exchanging
    .then((exchange) => reportSync(context, repository, options, exchange))
    .finally(async () => {
      if (options.skipsConflictsFile !== true) await refreshConflictsFile(repository);
    })
    .catch((error: unknown) => explainDamage(repository, error));
  // A commit that has waited for healing is made after the first exchange.
  const heldBack =
    committed.damage !== null
      ? await ending.catch(rethrowIfBug).then(async () => (await exchanging).committed.heldBack)
      : committed.heldBack;
  if (heldBack === null) return ending;
  // A commit that is held back doesn't keep other people's changes from arriving.
  throw heldBackError(heldBack, await ending.catch(rethrowIfBug));
}
