/** The second step of a sync: exchanges with the remotes, twice if the first round made commits here. */
import { rethrowIfBug, type WnError } from '../../core/errors.js';
import type { Remote } from '../../repo/config/api.js';
import { UNREPORTED_ERASURE } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import { isDeviceMarkOutdated } from '../../repo/trustedCommands.js';
import type { UpkeepBudget } from '../../repo/upkeep/api.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { currentReplicaPosition, type ReplicaPosition } from '../live/changes.js';
import { purgeNotesAfterExchange } from '../strong/latePurges.js';
import type { Context } from '../workspace/context.js';
import {
  exchangeWithRemotes,
  mergeExchangeRounds,
  type ExchangeResult,
} from '../remotes/exchangeAll.js';
import { withGaps } from '../remotes/gaps.js';
import { throughUpLinks } from '../remotes/linked.js';
import type { RemoteOutcome } from '../remotes/exchangeContext.js';
import { type Repository } from '../workspace/repository.js';
import { newestKeepingCommit } from '../../tree/commit/keepEdited.js';
import { leaveStartingPointsIfDue } from '../remotes/startingPoints.js';
import { noteLastSync } from './lastSync.js';
import { isWanted, type ChosenRemotes } from './chooseRemotes.js';
import { commitRegained, type SyncCommit } from './commitStep.js';
import type { SynchroniseOptions } from './types.js';
import { isHealable, pullLostCommits, withDamageReport } from './healStep.js';

export interface SyncExchange extends ChosenRemotes {
  readonly exchanged: ExchangeResult;
  /** Includes what was committed between the rounds. */
  readonly committed: SyncCommit;
  /** Why the state wasn't published, or `hooks.arrived` failed. */
  readonly arrivalFailure: WnError | null;
  /** What this copy had before the exchange. */
  readonly held: ReplicaPosition;
  readonly received: Awaited<ReturnType<typeof noteLastSync>>;
}

export async function exchangeInRounds(
  context: Context,
  repository: Repository,
  options: SynchroniseOptions,
  { remotes: chosen, lan }: ChosenRemotes,
  committed: SyncCommit,
  budget: UpkeepBudget,
): Promise<SyncExchange> {
  const { replica } = repository;
  const { mode, retryMs = 0, backOffAfterRefusedLogin = false } = options;
  const withFailover = options.remotes === null;
  const remotes = await throughUpLinks(repository, chosen, withFailover);
  const held = currentReplicaPosition(replica);
  if (mode !== 'push') await pullLostCommits(context, repository, { remotes, lan });
  const secondMode = watchForSecondRound(repository, mode);
  const settings = {
    retryMs,
    lan,
    withFailover,
    backOffAfterRefusedLogin,
    budget,
  } as const;
  const exchange = (): Promise<ExchangeResult> =>
    exchangeWithRemotes(context, repository, remotes, mode, settings);
  // Writing the files can meet damage that nobody knew of.
  const first = await exchange().catch((error: unknown) => {
    if (!isHealable(repository, error)) throw error;
    return exchange();
  });
  const notes = [...first.notes, ...(await purgeNotesAfterExchange(context, repository, mode))];
  const regained = await commitRegained(context, repository, options, committed);
  const second = secondMode(regained !== null);
  const last =
    second === null
      ? first
      : await exchangeAgain(context, repository, { ...options, mode: second }, first);
  if (mode !== 'pull' && replica.history.hasRunners)
    await leaveStartingPointsIfDue(context, repository, succeeded(repository, last.ends), budget);
  await renewDeviceMark(repository);
  const received = await noteLastSync(replica, held);
  const exchanged = await withDamageReport(context, repository, { ...last, notes });
  const { arrivalFailure, hasReported } = await settleArrivals(repository);
  const isReportUnsent = hasReported && mode !== 'pull';
  return {
    remotes,
    lan,
    exchanged: isReportUnsent
      ? await exchangeAgain(context, repository, { ...options, mode: 'push' }, exchanged)
      : exchanged,
    committed: regained ?? committed,
    held,
    received,
    arrivalFailure,
  };
}

/** Null unless this device still owes a report on a purge, or has reported leftovers. */
function lastErasureReport({ purges, ports }: Replica): string | null {
  const report = purges.isEmpty ? null : ports.storage.readSync(UNREPORTED_ERASURE);
  return report && Buffer.from(report).toString();
}

/** The report on a purge waits for the published folder and the hook, so it may only be made here. */
async function settleArrivals({
  replica,
  own,
  arrivals,
}: Repository): Promise<{ arrivalFailure: WnError | null; hasReported: boolean }> {
  const before = lastErasureReport(replica);
  const arrivalFailure = (await arrivals.settle().catch(rethrowIfBug)) ?? arrivals.offError;
  if (lastErasureReport(replica) !== null) await own.updateFiles().catch(rethrowIfBug);
  return { arrivalFailure, hasReported: lastErasureReport(replica) !== before };
}

/** So that hooks which an earlier version has stored go on running in the next container. */
async function renewDeviceMark({ replica }: Repository): Promise<void> {
  if (!isDeviceMarkOutdated(replica.config, replica.ports)) return;
  await replica.transact(() => replica.configure((config) => config), 0).catch(rethrowIfBug);
}

/** Call this before the first round. The function returns the second round's mode, or null for none. */
function watchForSecondRound(
  { replica, voided }: Repository,
  mode: SyncMode,
): (hasCommitted: boolean) => SyncMode | null {
  const keptBefore = newestKeepingCommit(replica);
  const recommitsBefore = voided.recommits;
  const purgesBefore = replica.purges.all.length;
  const reportBefore = lastErasureReport(replica);
  return (hasCommitted) => {
    if (mode === 'pull') return null;
    // Remotes may have kept the same file. A later delete stands only if it has seen their commits.
    if (newestKeepingCommit(replica) !== keptBefore) return mode;
    if (voided.recommits > recommitsBefore) return 'push';
    // The remotes lack this device's report of a purge, or its order for the second round.
    const hasReported = lastErasureReport(replica) !== reportBefore;
    return hasCommitted || hasReported || replica.purges.all.length > purgesBefore ? 'push' : null;
  };
}

/** Sends a commit that was made after the exchange. */
async function exchangeAgain(
  context: Context,
  repository: Repository,
  { mode, remotes: names }: SynchroniseOptions,
  first: ExchangeResult,
): Promise<ExchangeResult> {
  const withFailover = names === null;
  // The first exchange may have changed the anchors.
  const current = repository.replica.config.remotes.filter((remote) => isWanted(remote, names));
  const remotes = await throughUpLinks(repository, current, withFailover);
  const again = await exchangeWithRemotes(context, repository, remotes, mode, { withFailover });
  const gaps = [...(first.gaps ?? []), ...(again.gaps ?? [])];
  const distinct = [...new Map(gaps.map((gap) => [gap.message, gap])).values()];
  return { ...first, ends: mergeExchangeRounds(first.ends, again.ends), ...withGaps(distinct) };
}

function succeeded({ replica }: Repository, ends: readonly RemoteOutcome[]): readonly Remote[] {
  return replica.config.remotes.filter(({ name }) =>
    ends.some((end) => end.name === name && end.error === null),
  );
}
