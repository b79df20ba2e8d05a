/**
 * Exchanges with several remotes at the same time, including their mailboxes. A slow or failed
 * remote doesn't delay the others or their files. At the end, forwards what one remote sent to
 * those that lack it.
 */
import { rethrowIfBug, adviceText, WnError, messageAndHint } from '../../core/errors.js';
import { REMOTES_AT_ONCE_MAX } from '../../core/limits.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { commitDeviceIntroduction, isSilentRunner } from '../../repo/introduction.js';
import type { Remote } from '../../repo/config/api.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { endReconcilingFiles, type ReconciledFiles } from '../../tree/commit/adoptFiles.js';
import type { Context } from '../workspace/context.js';
import { FileUpdater, type FileUpdateTotals } from '../workspace/fileUpdater.js';
import { exchangeWithLan, nameLanOutcomes, type LanOptions } from './lan.js';
import { mapConcurrent } from '../../core/pool.js';
import { printText, uniqueTexts, type UserText } from '../../core/phrase.js';
import { countMissingCommits, loadMissingKeySince, readConfiguredRemotes } from './remotes.js';
import {
  sumExchangeCounts,
  sumRemoteOutcomes,
  ExchangeContext,
  NOTHING_EXCHANGED,
  type ExchangeFacts,
  type ExchangeSettings,
  type RemoteOutcome,
  type OpenedConnection,
} from './exchangeContext.js';
import { fetchNeededVersions } from './oldVersions.js';
import { exchangeOne, confirmOfferedEntries } from './exchangeOne.js';
import { seedNewRemotes } from './seeding.js';
import type { Repository } from '../workspace/repository.js';
import { futureCommitWarnings, commitsWaitingForTime } from '../results/clocks.js';
import { entryWaitWarnings } from '../results/waits.js';
import { quarantineCountIfGrown, quarantineText } from '../results/quarantined.js';
import {
  refusedInExchange,
  withRefusedCommits,
  type WithRefusedCommits,
} from '../results/refusedCommits.js';
import {
  currentRemotes,
  deviceAt,
  formerAnchorRemotes,
  isRemovedAnchor,
  remotesNotIn,
} from './learnedRemotes.js';
import {
  gapsOfCopy,
  gapsOfKind,
  gapsOfRight,
  gapsOfUnsentCommits,
  gapsOfVoidChanges,
  withGaps,
  type Gap,
  type WithGaps,
} from './gaps.js';
import { SharedReplica } from '../../sync/shared.js';
import { missingContentCauses } from './noRoom.js';
import { endpointOrNull } from './endpoint.js';
import { exchangeThroughNearest } from './throughNearest.js';
import { takeVoidReminder } from './voidReminder.js';
import { tryAnnounce, missingChosenFolder } from '../delivery/ownReport.js';
import { endOfOutcome, type ExchangeEnd } from './exchangeEnd.js';
import {
  gapsIn,
  isListedGap,
  judgeExchange,
  type KnownRemotes,
  type ExchangeNeed,
  type ExchangeTolerance,
  type ExchangeVerdict,
} from './exchangeVerdict.js';
import { checkLoneContents, type Receiver } from './findLoneContents.js';
import { loneContentsAdvice } from './loneContents.js';

/**
 * Files are written once, after all exchanges, unless a remote takes this much longer than another.
 */
const SLOW_REMOTE_MS = 2_000;

export interface ExchangeResult extends FileUpdateTotals, WithRefusedCommits, WithGaps {
  /** In the order of the remotes. */
  readonly ends: readonly ExchangeEnd[];
  readonly verdict: ExchangeVerdict;
  /** The given remotes, and the anchors that the exchange has revealed. */
  readonly asked: readonly Remote[];
  readonly conflicts: number;
  /** The result for files that were in the folder before it joined. */
  readonly takenIn?: ReconciledFiles;
  /** Messages about skipped members in the local network, and about suspicious remotes. */
  readonly notes: readonly UserText[];
}

export interface ExchangeOptions extends ExchangeSettings, ExchangeTolerance {
  /** Set to exchange with members in the local network, too. */
  readonly lan?: LanOptions | null;
  /**
   * Set unless the user has named the remotes. One learned remote then makes up for the others, the
   * nearest anchor answers for the other anchors, and anchors that the exchange reveals get their turn.
   */
  readonly withFailover?: boolean;
  /** An open connection to the only remote. */
  readonly opened?: OpenedConnection | null;
}

/**
 * Runs `mode` with each remote, and at the same time with members in the local network. The results
 * list remotes first, then members. Never throws for a remote's failure.
 */
export async function exchangeWithRemotes(
  context: Context,
  here: Repository,
  remotes: readonly Remote[],
  mode: SyncMode,
  need: ExchangeNeed,
  options: ExchangeOptions = {},
): Promise<ExchangeResult> {
  const { lan = null, withFailover = false } = options;
  const shared = options.shared ?? new SharedReplica(here.replica, here.replica.ports.clock);
  // Ignores errors of background updates. The final `flush` meets the same error and throws it.
  const updater = new FileUpdater(
    shared,
    context.clock,
    () => here.work.updateFiles(),
    () => undefined,
  );
  // With several remotes, the files would be written again for each of them.
  const earlyUpdater = remotes.length === 1 && lan === null ? updater : undefined;
  const streams = remotes.filter((one) => endpointOrNull(one, here.location.root)?.canFollow);
  const state = new ExchangeContext(context, here, {
    ...options,
    shared,
    earlyUpdater,
    sharesUploads: withFailover,
    sharesCommits: streams.length > 1 || lan !== null,
    hasLan: lan !== null,
  });
  if (options.opened) state.dialled.set(remotes[0]!.name, options.opened);
  // Commits the earlier lines of a batch first, so that the exchange sends them.
  await here.work.flushGroup();
  if (mode !== 'pull') await shared.write(() => tryIntroduceDevice(context, here));
  const { voided } = here.replica.history;
  const strongBefore = here.replica.strong.index;
  await shared.settle();
  const { pending } = here.replica.view.waiting();
  const exchangeWithEach = (all: readonly Remote[]): Promise<RemoteOutcome[]> =>
    mapConcurrent(REMOTES_AT_ONCE_MAX, all, async (remote) => {
      const end = await exchangeOne(state, remote, mode);
      if (withFailover && end.error === null) state.failover.noteSuccess(remote);
      // Schedules a file update if the exchange brought commits, strong entries or file content.
      if (here.replica.hasDirtyNodes()) updater.schedule(SLOW_REMOTE_MS);
      return end;
    });
  const throughNearest = (all: readonly Remote[]): Promise<readonly RemoteOutcome[]> =>
    exchangeThroughNearest(state, all, mode, exchangeWithEach);
  const [named, nearby] = await Promise.all([
    withFailover
      ? exchangeAndLearn(state, remotes, throughNearest)
      : exchangeWithEach(remotes).then((ends) => ({ remotes, ends })),
    lan && exchangeWithLan(state.lan, lan, exchangeWithEach),
  ]);
  // Closes the connection if no exchange has used it, because of an interruption.
  if (options.opened) await state.takeDialled(remotes[0]!)?.channel.close();
  await confirmOfferedEntries(state, remotes);
  const all = [...named.remotes, ...(nearby?.remotes ?? [])];
  const first = await rereadStorages(state, all, [...named.ends, ...(nearby?.ends ?? [])], mode);
  const seeded =
    mode === 'pull' ? first : mergeExchangeRounds(first, await seedNewRemotes(state, first));
  const forwarded =
    mode === 'sync'
      ? await forwardToOthers(state, all, seeded, strongBefore, withFailover)
      : seeded;
  const outcomes =
    lan === null ? forwarded : await nameLanOutcomes(state, lan, named.ends.length, forwarded);
  const hasAnswer = outcomes.some(({ error }) => error === null);
  if (mode !== 'push' && hasAnswer) await fetchNeededVersions(context, here, shared);
  const files = await updater.flush();
  if (mode !== 'pull') await checkLoneContents(context, here, receiversAmong(all, forwarded));
  const ends = await Promise.all(outcomes.map((one) => endOfOutcome(here, all, one)));
  const known = asConfigured(here, named.remotes);
  // The result lists all gaps, whatever the caller needs.
  const whole = judgeExchange(ends, known, 'everything', options);
  const allSucceeded = whole.failures.every(({ coveredBy }) => coveredBy !== undefined);
  const gapsOfRemotes = whole.gaps.filter(isListedGap);
  const isAllRead = allSucceeded && gapsOfRemotes.every(({ kind }) => kind !== 'files');
  const takenIn = isAllRead ? await endReconcilingFiles(here.replica.ports.storage) : null;
  const conflicts = countConflicts(here.replica);
  const lost = quarantineCountIfGrown(here.replica, voided);
  const missing = missingContentCauses(here, files.incomplete);
  const gaps = hasAnswer
    ? await gapsAfterExchange(here, mode, gapsOfRemotes, missing, lost > 0)
    : [];
  const refused = outcomes.flatMap((end) => refusedInExchange(here.replica, end.name, end));
  return {
    ends,
    verdict: judgeExchange(ends, known, need, options),
    asked: named.remotes,
    ...files,
    conflicts,
    notes: notesAfterExchange(state, ends, whole, missing, pending, lost),
    ...withRefusedCommits(refused),
    ...withGaps(gaps),
    ...(takenIn && { takenIn }),
  };
}

/** Pulls from all remotes at once, and judges the result. Writes no files, and forwards nothing. */
export async function pullWithoutFiles(
  state: ExchangeContext,
  remotes: readonly Remote[],
  need: ExchangeNeed,
  { lan = null, withFailover = false }: Pick<ExchangeOptions, 'lan' | 'withFailover'>,
): Promise<Pick<ExchangeResult, 'ends' | 'verdict'>> {
  const { here, failover } = state;
  const pullEach = (some: readonly Remote[]): Promise<RemoteOutcome[]> =>
    mapConcurrent(REMOTES_AT_ONCE_MAX, some, async (remote) => {
      const end = await exchangeOne(state, remote, 'pull');
      if (withFailover && end.error === null) failover.noteSuccess(remote);
      return end;
    });
  const [named, nearby] = await Promise.all([
    pullEach(remotes),
    lan && exchangeWithLan(state.lan, lan, pullEach),
  ]);
  const all = [...named, ...(nearby?.ends ?? [])];
  const outcomes = lan === null ? all : await nameLanOutcomes(state, lan, named.length, all);
  const ends = await Promise.all(outcomes.map((one) => endOfOutcome(here, remotes, one)));
  const known = { ...here.replica.config, remotes };
  return { ends, verdict: judgeExchange(ends, known, need, { withFailover }) };
}

/** Adds a later exchange of the same command, and judges the newest state of each remote. */
export function withLaterExchange(
  here: Repository,
  first: ExchangeResult,
  later: ExchangeResult,
  need: ExchangeNeed,
  tolerance: ExchangeTolerance,
): ExchangeResult {
  const ends = mergeByName(first.ends, later.ends, sumExchangeCounts);
  const asked = lastOfEach([...first.asked, ...later.asked], ({ name }) => name);
  const allGaps = [first, later].flatMap((result) => result.gaps ?? []);
  const gaps = lastOfEach(allGaps, ({ message }) => printText(message));
  const allRefused = [first, later].flatMap((result) => result.refusedCommits ?? []);
  const refused = lastOfEach(allRefused, ({ from, by, device, seq }) =>
    [from, by, device, seq].join(),
  );
  const verdict = judgeExchange(ends, asConfigured(here, asked), need, tolerance);
  return { ...first, ends, asked, verdict, ...withRefusedCommits(refused), ...withGaps(gaps) };
}

/** The last item of each key, in the order in which the keys first appear. */
function lastOfEach<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return [...new Map(items.map((item) => [keyOf(item), item])).values()];
}

/** The address of a link of `wn up` would hide that its remote is an anchor. */
function asConfigured({ replica: { config } }: Repository, asked: readonly Remote[]): KnownRemotes {
  const urls = new Map(config.remotes.map(({ name, url }) => [name, url]));
  return {
    ...config,
    remotes: asked.map((one) => ({ ...one, url: urls.get(one.name) ?? one.url })),
  };
}

function notesAfterExchange(
  { here, lan, warnings, gaps }: ExchangeContext,
  ends: readonly ExchangeEnd[],
  verdict: ExchangeVerdict,
  missing: readonly UserText[],
  pendingBefore: number,
  voided: number,
): readonly UserText[] {
  const { replica } = here;
  const absent = missingChosenFolder(here);
  const hasMore = replica.view.waiting().pending > pendingBefore;
  // Without its genesis commit a copy shows nothing, so each exchange says why.
  const isEmpty = replica.authority.genesis() === null;
  const early = hasMore || isEmpty ? commitsWaitingForTime(replica).early : [];
  const judged = ends.flatMap(({ state }) => gapsIn(state));
  const unexcused = [...gaps.values()]
    .flat()
    .filter((gap) => verdict.gaps.includes(gap) || !judged.includes(gap));
  return [
    ...lan.notes,
    ...uniqueTexts([...warnings, ...verdict.warnings, ...unexcused.map(({ message }) => message)]),
    ...futureCommitWarnings(replica, early),
    ...entryWaitWarnings(replica).map(adviceText),
    ...missing,
    ...(absent === null ? [] : [messageAndHint(absent)]),
    ...(voided > 0 ? [quarantineText(voided)] : []),
  ];
}

/** A mailbox keeps contents only for its device, which may not want them. */
function receiversAmong(remotes: readonly Remote[], ends: readonly RemoteOutcome[]): Receiver[] {
  return ends.flatMap(({ name, error, mailbox, omitsFolders = false }) => {
    const remote = remotes.find((each) => each.name === name);
    return remote === undefined || error !== null || mailbox ? [] : { remote, omitsFolders };
  });
}

/** A push promises only that the work was accepted, and not that this copy is whole. */
async function gapsAfterExchange(
  { replica }: Repository,
  mode: SyncMode,
  ofRemotes: readonly Gap[],
  missing: readonly UserText[],
  hasVoided: boolean,
): Promise<readonly Gap[]> {
  const isReminded = await takeVoidReminder(replica.ports.storage);
  const lone = mode === 'pull' ? null : loneContentsAdvice(replica);
  const ofCopy = mode === 'push' ? gapsOfUnsentCommits(replica) : gapsOfCopy(replica, missing);
  return [
    ...gapsOfRight(replica),
    ...(hasVoided || isReminded ? gapsOfVoidChanges(replica) : []),
    ...ofRemotes,
    ...gapsOfKind('lone', lone === null ? [] : [adviceText(lone)]),
    ...ofCopy,
  ];
}

/** Files of a storage that needed missing commits may be usable since another remote has sent those. */
async function rereadStorages(
  state: ExchangeContext,
  remotes: readonly Remote[],
  ends: readonly RemoteOutcome[],
  mode: SyncMode,
): Promise<readonly RemoteOutcome[]> {
  const waiting = remotes.filter(
    ({ name }) =>
      state.gaps.get(name)?.some(({ kind }) => kind === 'files') === true &&
      ends.some((end) => end.name !== name && end.received > 0),
  );
  const again = await Promise.all(waiting.map((remote) => exchangeOne(state, remote, mode)));
  return mergeExchangeRounds(ends, again);
}

/**
 * Exchanges with `remotes`, then with the anchors that this copy has just learned of. Otherwise a
 * runner's only sync could leave its commits at an anchor that is about to be switched off.
 */
async function exchangeAndLearn(
  { here, shared, gaps }: ExchangeContext,
  remotes: readonly Remote[],
  exchangeWithEach: (remotes: readonly Remote[]) => Promise<readonly RemoteOutcome[]>,
): Promise<{ readonly remotes: readonly Remote[]; readonly ends: readonly RemoteOutcome[] }> {
  const before = await readConfiguredRemotes(here.replica);
  const first = await exchangeWithEach(remotes);
  if (first.every(({ error }) => error?.code === 'unreachable'))
    await exchangeWithEach(formerAnchorRemotes(here.replica));
  const current = await currentRemotes(here.replica, shared);
  const added = remotesNotIn(before, current);
  // A removed anchor takes no commits. It counts as away, so another anchor must make up for it.
  const gone = new Map(remotesNotIn(current, before).map(({ name, url }) => [name, deviceAt(url)]));
  const isAway = ({ name, error }: RemoteOutcome): boolean =>
    gone.has(name) &&
    (gaps.delete(name) || (error === null && isRemovedAnchor(here.replica, gone.get(name)!)));
  const ends = first.map((end) =>
    isAway(end)
      ? { ...end, gaps: [], error: new WnError('unreachable', 'it is no longer an anchor') }
      : end,
  );
  // A new anchor may have taken over the name of a removed one.
  const all = lastOfEach([...remotes, ...added], ({ name }) => name);
  return { remotes: all, ends: mergeExchangeRounds(ends, await exchangeWithEach(added)) };
}

/**
 * Commits this device's name and capability, and the tag that it follows, if it hasn't yet. A
 * device that can't commit now still exchanges, and a later exchange introduces it.
 */
export async function tryIntroduceDevice(context: Context, repository: Repository): Promise<void> {
  const { replica, signer } = repository;
  if (isSilentRunner(replica) && !(await lacksStorageKey(replica))) return;
  await commitDeviceIntroduction(replica, signer, context.lockTimeoutMs).catch(rethrowIfBug);
  await tryAnnounce(context, repository);
}

/** Members give a storage's new key only to devices that they know. */
async function lacksStorageKey({ config, ports }: Repository['replica']): Promise<boolean> {
  const since = config.remotes.map(({ name }) => loadMissingKeySince(ports.storage, name));
  return (await Promise.all(since)).some((time) => time !== null);
}

/** Sends new changes to remotes whose exchange ended before those changes arrived. */
async function forwardToOthers(
  state: ExchangeContext,
  remotes: readonly Remote[],
  ends: readonly RemoteOutcome[],
  strongBefore: number,
  withFailover: boolean,
): Promise<readonly RemoteOutcome[]> {
  const { replica } = state.here;
  const { strong, config } = replica;
  // Copies take the entries of a deciding storage only from there.
  const hasEntries = strong.index > strongBefore && strong.storage === null;
  const hasCommits = ends.some(({ received }) => received > 0);
  // Another exchange shows whether the remote still has no room for chunks that have come since.
  const lacksChunks = (end?: RemoteOutcome): boolean =>
    end?.declined?.some((hash) => replica.blobs.holds(hash)) === true;
  if (remotes.length < 2 || !(hasCommits || hasEntries || ends.some(lacksChunks))) return ends;
  const ours = advertisedLogHeads(replica.history);
  const lacking = remotes.filter(({ url }, i) => {
    const { error, holds, mailbox, strongIndex = 0 } = ends[i] ?? NOTHING_EXCHANGED;
    if (mailbox || error !== null || holds === null) return mailbox;
    if (lacksChunks(ends[i])) return true;
    // Anchors get their entries from each other.
    const lacksEntries = strongIndex < strong.index && config.knownAnchors?.includes(url) !== true;
    return (
      (hasEntries && lacksEntries) || (hasCommits && countMissingCommits(replica, ours, holds) > 0)
    );
  });
  const pushToEach = (some: readonly Remote[]): Promise<readonly RemoteOutcome[]> =>
    mapConcurrent(REMOTES_AT_ONCE_MAX, some, (remote) => exchangeOne(state, remote, 'push'));
  const again = await (withFailover
    ? exchangeThroughNearest(state, lacking, 'push', pushToEach)
    : pushToEach(lacking));
  return mergeExchangeRounds(ends, again);
}

/** Combines the results of a second round with those of the first. */
function mergeExchangeRounds(
  ends: readonly RemoteOutcome[],
  again: readonly RemoteOutcome[],
): readonly RemoteOutcome[] {
  return mergeByName(ends, again, sumRemoteOutcomes);
}

function mergeByName<End extends ExchangeFacts>(
  ends: readonly End[],
  again: readonly End[],
  sum: (before: End, after: End) => End,
): readonly End[] {
  const merged = ends.map((end) => {
    const next = again.find(({ name }) => name === end.name);
    return next === undefined ? end : sum(end, next);
  });
  return [...merged, ...again.filter(({ name }) => ends.every((end) => end.name !== name))];
}
