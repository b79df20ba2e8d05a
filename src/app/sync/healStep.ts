/** The parts of a sync that concern damage. The exchange itself brings the lost data back. */
import { WnError } from '../../core/errors.js';
import { SharedReplica } from '../../sync/shared.js';
import type { ExchangeResult } from '../remotes/exchangeAll.js';
import { withGaps } from '../remotes/gaps.js';
import { damageText, dataLosses, healedText } from '../results/damage.js';
import type { Context } from '../workspace/context.js';
import { checkForDamage, SCRUB_BYTES_MAX, takeHealed } from '../workspace/healing.js';
import { LEDGER_SUBJECT } from '../workspace/ledgerDamage.js';
import type { Repository } from '../workspace/repository.js';
import type { SyncResult } from './types.js';

export async function checkBeforeSync(context: Context, repository: Repository): Promise<void> {
  const { replica, work } = repository;
  await work.flushGroup();
  await checkForDamage(new SharedReplica(replica, context.clock), {
    bytesMax: SCRUB_BYTES_MAX[context.interactive ? 'attended' : 'unattended'],
    dir: work.dir,
    signal: context.interruption.signal,
  });
}

/** True if `error` comes from damage that an exchange can heal. */
export function isHealable(
  { replica: { knownDamage } }: Repository,
  error: unknown,
): error is WnError {
  const isDamage = error instanceof WnError && error.code === 'damage';
  return isDamage && (knownDamage.hasSuspects || knownDamage.lacksData);
}

/** Adds a note of what was healed, and a gap for what wasn't. */
export async function withDamageReport(
  { clock }: Context,
  { replica }: Repository,
  result: ExchangeResult,
): Promise<ExchangeResult & Pick<SyncResult, 'healed'>> {
  const healed = await takeHealed(new SharedReplica(replica, clock));
  const losses = dataLosses(replica).map((loss) => ({
    kind: loss.kind,
    message: damageText(loss),
  }));
  const ledger = replica.knownDamage.state.others[LEDGER_SUBJECT];
  const lost = ledger ? [{ kind: 'decision' as const, message: damageText(ledger) }] : [];
  const told = healed && { healed, notes: [...result.notes, healedText(healed)] };
  return { ...result, ...told, ...withGaps([...losses, ...lost, ...(result.gaps ?? [])]) };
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
