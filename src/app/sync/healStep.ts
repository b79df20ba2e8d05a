/** The parts of a sync that concern damage. The exchange itself brings the lost data back. */
import { isDamagedDataError, WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { SharedReplica } from '../../sync/shared.js';
import type { ExchangeResult } from '../remotes/exchangeAll.js';
import { ExchangeContext } from '../remotes/exchangeContext.js';
import { exchangeWithOne } from '../remotes/exchangeOne.js';
import { withGaps, type Gap } from '../remotes/gaps.js';
import { exchangeWithLan } from '../remotes/lan.js';
import { damageText, dataLosses } from '../results/damage.js';
import type { Context } from '../workspace/context.js';
import { UpkeepBudget } from '../../repo/upkeep/api.js';
import { checkForDamage, type DamageCheck } from '../workspace/healing.js';
import { isLostDecisionsError, LEDGER_SUBJECT } from '../workspace/ledgerDamage.js';
import { FORKED_REPAIR, FORKED_TEXT, isForked, isForkedError } from '../workspace/ledgerForks.js';
import type { Repository } from '../workspace/repository.js';
import type { ChosenRemotes } from './chooseRemotes.js';

export async function checkBeforeSync(
  context: Context,
  repository: Repository,
  check: Pick<DamageCheck, 'budget' | 'isForced'> = {},
): Promise<void> {
  const { replica, work } = repository;
  await work.flushGroup();
  await checkForDamage(new SharedReplica(replica, context.clock), {
    budget: new UpkeepBudget('command'),
    ...check,
    dir: work.dir,
    signal: context.interruption.signal,
  });
}

/**
 * Pulls until the damaged commits are back, and does nothing else. Many steps of an ordinary exchange
 * read commits, and would fail before any had arrived. That exchange also reports what fails here.
 */
export async function pullLostCommits(
  context: Context,
  repository: Repository,
  { remotes, lan }: ChosenRemotes,
): Promise<void> {
  const { knownDamage } = repository.replica;
  const isWhole = (): boolean => knownDamage.state.segments.length === 0;
  if (isWhole() && !knownDamage.hasSuspects) return;
  const settings = { backOffAfterRefusedLogin: !context.interactive };
  const exchange = new ExchangeContext(context, repository, settings);
  await checkForDamage(exchange.shared, { dir: repository.work.dir });
  const pullFrom = async (some: readonly Remote[]): Promise<[]> => {
    for (const remote of some)
      if (!isWhole()) await exchangeWithOne(exchange, remote, 'pull', 'bestEffort');
    return [];
  };
  await pullFrom(remotes);
  if (lan !== null && !isWhole()) await exchangeWithLan(exchange.lan, lan, pullFrom);
}

/** True if `error` comes from damage that an exchange can heal. */
export function isHealable(repository: Repository, error: unknown): error is WnError {
  return isLostDecisionsError(error) || (isDamagedDataError(error) && isDamaged(repository));
}

export function isDamaged({ replica: { knownDamage } }: Repository): boolean {
  return knownDamage.hasSuspects || knownDamage.lacksData;
}

/** Adds a gap for the damage that wasn't healed. */
export function withDamageReport({ replica }: Repository, result: ExchangeResult): ExchangeResult {
  const gaps = dataLosses(replica).map((loss): Gap => ({
    kind: loss.kind,
    message: damageText(loss),
  }));
  const ledger = replica.knownDamage.state.others[LEDGER_SUBJECT];
  if (ledger) gaps.push({ kind: 'decision', message: damageText(ledger) });
  // A session ends with this as its error. A storage or a bundle has no session.
  if (isForked(replica) && !result.verdict.failures.some(({ error }) => isForkedError(error)))
    gaps.push({ kind: 'decision', message: say`${FORKED_TEXT}; ${FORKED_REPAIR}` });
  return { ...result, ...withGaps([...gaps, ...(result.gaps ?? [])]) };
}

/** For a sync that damage has stopped: says what is lost, instead of which bytes were being read. */
export async function explainDamage(repository: Repository, error: unknown): Promise<never> {
  if (!isHealable(repository, error)) throw error;
  const { replica, work } = repository;
  await checkForDamage(new SharedReplica(replica, replica.ports.clock), { dir: work.dir });
  const [loss] = dataLosses(replica);
  if (loss === undefined) throw error;
  throw new WnError('damage', loss.message, { hint: loss.repair, cause: error });
}
