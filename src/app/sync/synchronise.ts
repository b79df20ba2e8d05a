/**
 * Runs push, pull and sync: commits first, exchanges with the chosen remotes, and builds the
 * result.
 */
import { EXIT, WnError } from '../../core/errors.js';
import { isRetryable } from '../../core/retry.js';
import type { CapId } from '../../core/model/ids.js';
import { settingOf } from '../../repo/config/setting.js';
import type { Remote } from '../../repo/config/configFiles.js';
import type { SyncMode } from '../../sync/session/frames.js';
import {
  claimedAndChangedSince,
  newestOwnSeq,
  type ClaimedFile,
} from '../../tree/commit/claimedFiles.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { refreshConflictsFile } from '../trouble/conflictsFile.js';
import { takePurgeNotices } from '../workspace/afterPurge.js';
import { purgeLateContentAfterSync } from '../strong/latePurges.js';
import { skippedPathsMessage } from '../results/committed.js';
import { takeUnreportedOverrides, type OverriddenChangeResult } from '../results/overridden.js';
import { adoptedFilesResult, type AdoptedFilesResult } from '../results/adoptedFiles.js';
import type { Context } from '../workspace/context.js';
import { countWithNoun } from '../results/counted.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import {
  exchangeWithRemotes,
  tryIntroduceDevice,
  mergeExchangeRounds,
  type ExchangeResult,
} from '../remotes/exchangeAll.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { followRemotes } from '../live/follow.js';
import { withLiveWorkspace } from '../live/liveWorkspace.js';
import { problemText } from '../live/problems.js';
import { ConflictWatch } from '../trouble/watchTrouble.js';
import { autoCommitSavedFiles } from '../live/saves.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { FollowReport } from '../live/follower.js';
import { takeSeedingProblem } from '../remotes/seedingState.js';
import { throughUpLinks } from '../remotes/linked.js';
import type { LanOptions } from '../remotes/lan.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import type { RemoteOutcome } from '../remotes/exchangeContext.js';
import { loadRemoteState, newestSentSeq } from '../remotes/remotes.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import { newestKeepingCommit } from '../../tree/commit/keepEdited.js';
import { committerOf } from '../strong/commitLevel.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { parentPath, type SkippedPath } from '../../tree/paths/names.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { FILE_CHANGE_RIGHTS } from '../../repo/author.js';
import type { FileUpdateTotals } from '../workspace/fileUpdater.js';
import { refusedCommitsText, type WithRefusedCommits } from '../results/refusedCommits.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { leaveStartingPointsIfDue } from '../remotes/startingPoints.js';
import { heldCommits, noteLastSync, receivedFiles, type ReceivedFiles } from './lastSync.js';

export interface RemoteResult extends Pick<
  RemoteOutcome,
  'name' | 'sent' | 'received' | 'bytes' | 'ms' | 'coveredBy'
> {
  readonly ok: boolean;
  /**
   * Present if the device was absent and its mailbox has everything that it lacks, as far as is
   * known.
   */
  readonly mailbox?: true;
  readonly error?: { readonly code: string; readonly message: string; readonly hint?: string };
  /**
   * Present if the failure is tolerated because the last successful exchange was recent.
   * Milliseconds since then.
   */
  readonly toleratedMs?: number;
}

export interface SyncResult extends FileUpdateTotals, WithRefusedCommits {
  readonly remotes: readonly RemoteResult[];
  readonly conflicts: number;
  /** Paths that the commit before the exchange left out, so that other members don't get them. */
  readonly refused: readonly SkippedPath[];
  /**
   * Files that an editor saved over changes that had arrived meanwhile. The commit kept those
   * changes.
   */
  readonly late?: readonly string[];
  /** Paths of `waiting` that are blocked by a local change which this device may not commit. */
  readonly blocked?: readonly { readonly path: string; readonly hint: string }[];
  /** This copy's deletes and renames that other people's work undid. Each is reported once. */
  readonly overridden?: readonly OverriddenChangeResult[];
  /** Files that other devices have claimed, and that commits changed which were unsent before. */
  readonly claimed?: readonly ClaimedFile[];
  /** Present if this sync completes an interrupted join of a folder with files. */
  readonly folder?: AdoptedFilesResult;
  /** Only for a terminal: the files that the received commits changed. */
  readonly changed?: ReceivedFiles;
  readonly note?: string;
}

export interface SynchroniseOptions {
  readonly mode: SyncMode;
  /** Null for all remotes. */
  readonly remotes: readonly string[] | null;
  /** Also exchange with members in the local network. */
  readonly lan: boolean;
  /** Commit local changes first, under a claim if `token` is given. Null for no commit. */
  readonly commit: { readonly message: string | null; readonly token?: number | undefined } | null;
  readonly failOnConflict: boolean;
  /** Adds `changed` to the result. */
  readonly namesFiles?: boolean;
  /** The time for retries after transient errors. No retries by default. */
  readonly retryMs?: number;
  /**
   * Tolerate an unreachable remote if the last successful exchange was within this time, in
   * milliseconds. By default, tolerate none.
   */
  readonly tolerateMs?: number;
  /**
   * Set for unattended syncs. After a refused login, they wait before they try again, so that the
   * host doesn't block this machine.
   */
  readonly backOffAfterRefusedLogin?: boolean;
}

const NO_REMOTE = 'no remote is configured; add one: wn remote add NAME ADDRESS';

/**
 * If the only remote fails, throws its error. If some of several fail, or commits are refused, the
 * exit code is 3. The learned remotes count as one, which fails if none of them answers.
 */
export async function synchronise(
  context: Context,
  options: SynchroniseOptions,
): Promise<SyncResult | ResultWithExitCode<SyncResult>> {
  const begun = await begin(context, options);
  const remotes = await throughUpLinks(begun.repository, begun.remotes, options.remotes === null);
  const start = { ...begun, remotes };
  const { heldBack } = start;
  if (heldBack === null) return exchangeAndReport(context, options, start);
  // A commit that is held back doesn't keep other people's changes from arriving.
  const ending = await exchangeAndReport(context, options, start).catch(rethrowIfBug);
  if (ending instanceof WnError) throw withNotes(heldBack, [`the sync failed: ${ending.message}`]);
  const { message, details, hint } = heldBack;
  const result = ending instanceof ResultWithExitCode ? ending.result : ending;
  throw new WnError('mass_change', message, { ...(hint && { hint }), details, result });
}

async function exchangeAndReport(
  context: Context,
  options: SynchroniseOptions,
  start: SyncStart,
): Promise<SyncResult | ResultWithExitCode<SyncResult>> {
  const { repository, remotes, lan, waits } = start;
  const { mode, retryMs = 0, tolerateMs = 0, backOffAfterRefusedLogin = false } = options;
  const held = heldCommits(repository.replica);
  const keptBefore = newestKeepingCommit(repository.replica);
  const purgesBefore = repository.replica.purges.all.length;
  const first = await exchangeWithRemotes(context, repository, remotes, mode, {
    retryMs,
    lan,
    withFailover: options.remotes === null,
    backOffAfterRefusedLogin,
  });
  const purgeNotes = await purgeNotesAfterExchange(context, repository, mode);
  // The remotes lack this device's report of a purge, or its order for the second round.
  const hasPurged = repository.replica.purges.all.length > purgesBefore;
  const again = await commitRegained(context, options, start);
  const { refused, late } = again ?? start;
  // Remotes may have kept the same file. A later delete stands only if it has seen their commits.
  const hasKept = newestKeepingCommit(repository.replica) !== keptBefore;
  const secondMode = hasKept ? mode : 'push';
  const isDone = mode === 'pull' || (again === null && !hasKept && !hasPurged);
  const exchanged = isDone
    ? first
    : await exchangeAgain(context, repository, { ...options, mode: secondMode }, first);
  const { ends, notes: exchangeNotes, takenIn, ...rest } = exchanged;
  if (mode !== 'pull' && repository.replica.history.hasRunners)
    await leaveStartingPointsIfDue(context, repository, succeeded(repository, ends));
  const received = await noteLastSync(repository.replica, held);
  const overridden = await takeUnreportedOverrides(context, repository);
  // The exchange may have brought claims that this copy didn't know when it committed.
  const claimed = claimedAndChangedSince(repository.replica, start.sentSeq);
  const results = await Promise.all(ends.map((end) => resultOf(repository, end, tolerateMs)));
  const blocked = await blockedAmong(repository, rest.waiting);
  const notes = [waits, ...exchangeNotes, ...purgeNotes].filter((note) => note !== null);
  const allNotes = remotes.length === 0 && lan === null ? [...notes, NO_REMOTE] : notes;
  const result = {
    remotes: results,
    ...rest,
    ...unsyncedOfBoth(start, rest),
    refused,
    ...(options.namesFiles === true && { changed: receivedFiles(repository.replica, received) }),
    ...(late.length > 0 && { late }),
    ...(blocked.length > 0 && { blocked }),
    ...(overridden.length > 0 && { overridden }),
    ...(claimed.length > 0 && { claimed }),
    ...(takenIn && { folder: await adoptedFilesResult(repository.work, takenIn) }),
    ...(allNotes.length > 0 && { note: allNotes.join('; ') }),
  };
  return judgeResult(result, options, start, ends, notes);
}

function succeeded({ replica }: Repository, ends: readonly RemoteOutcome[]): readonly Remote[] {
  return replica.config.remotes.filter(({ name }) =>
    ends.some((end) => end.name === name && end.error === null),
  );
}

/** Gives the result its exit code, or throws if no remote could be used. */
async function judgeResult(
  result: SyncResult,
  options: SynchroniseOptions,
  { repository, remotes, waits }: SyncStart,
  ends: readonly RemoteOutcome[],
  notes: readonly string[],
): Promise<SyncResult | ResultWithExitCode<SyncResult>> {
  const { remotes: results, refused, overridden = [], claimed = [] } = result;
  const failed = failuresAmong(repository, results);
  const sentTo = options.mode === 'pull' ? [] : ends.map(({ name }) => name);
  const refusal =
    refusedCommitsText(result.refusedCommits) ??
    (await takeSeedingProblem(repository.replica, sentTo));
  const partly =
    refusal ??
    skippedPathsMessage(refused, result.unwritten) ??
    (waits && 'the commit waits; the rest is done');
  const [only] = ends;
  if (only?.error && isTotalFailure(remotes, failed, results)) {
    // The error must include local results, such as paths that weren't committed.
    const hasLocalResults = partly !== null || overridden.length + claimed.length > 0;
    throw withNotes(
      only.error,
      refusal === null ? notes : [refusal, ...notes],
      hasLocalResults || ends.length > 1 ? result : undefined,
    );
  }
  if (failed.length > 0) {
    const message = [refusal ?? [], describeFailures(failed, results)].flat().join('; ');
    return new ResultWithExitCode(result, EXIT.partly, message);
  }
  return withExitCode(result, partly, options);
}

/** The failures that count. A recent exchange with one learned remote excuses the others, too. */
function failuresAmong(
  { replica }: Repository,
  results: readonly RemoteResult[],
): readonly RemoteResult[] {
  const isLearned = ({ name }: RemoteResult): boolean =>
    replica.config.remotes.some((remote) => remote.name === name && remote.learned === true);
  const isOffline = results.every(({ ok }) => !ok);
  const isRecent = results.some(
    (one) => one.toleratedMs !== undefined && (isOffline || isLearned(one)),
  );
  return results
    .filter(({ ok, toleratedMs, coveredBy }) => !ok && (toleratedMs ?? coveredBy) === undefined)
    .filter((one) => !(isRecent && isLearned(one) && one.error?.code === 'unreachable'));
}

/** True if the only remote has failed, and so have all that wn has added to it. */
function isTotalFailure(
  remotes: readonly Remote[],
  failed: readonly RemoteResult[],
  all: readonly RemoteResult[],
): boolean {
  const added = remotes.slice(1).filter(({ learned, addedHere }) => learned && !addedHere);
  return failed.length === all.length && all.length === added.length + 1;
}

/** Erases late edits of purged files, and returns what the user must know of purges. */
async function purgeNotesAfterExchange(
  context: Context,
  repository: Repository,
  mode: SyncMode,
): Promise<readonly string[]> {
  if (repository.replica.purges.isEmpty) return [];
  await refreshConflictsFile(repository);
  const failure = mode === 'sync' ? await purgeLateContentAfterSync(context, repository) : null;
  return [...(await takePurgeNotices(repository.replica)), ...(failure === null ? [] : [failure])];
}

/** The ending of a sync in which no remote failed. `partly` says what was left undone. */
function withExitCode(
  result: SyncResult,
  partly: string | null,
  { failOnConflict }: SynchroniseOptions,
): SyncResult | ResultWithExitCode<SyncResult> {
  if (partly !== null) return new ResultWithExitCode(result, EXIT.partly, partly);
  if (!failOnConflict || result.conflicts === 0) return result;
  const open = `${countWithNoun(result.conflicts, 'conflict')} open: see wn conflicts`;
  return new ResultWithExitCode(result, EXIT.conditionNotMet, `${open}; the rest is done`);
}

/** Either the commit or the exchange may have changed a `.wnignore`. */
function unsyncedOfBoth(
  start: SyncStart,
  { unsynced: received = [] }: FileUpdateTotals,
): Pick<SyncResult, 'unsynced'> {
  const unsynced = [...new Set([...start.unsynced, ...received])];
  return unsynced.length > 0 ? { unsynced } : {};
}

/** Finds the waiting paths that are blocked by a local change which this device may not commit. */
async function blockedAmong(
  { replica, work }: Repository,
  waiting: readonly string[],
): Promise<NonNullable<SyncResult['blocked']>> {
  if (waiting.length === 0 || replica.author.may(FILE_CHANGE_RIGHTS, [replica.root])) return [];
  const { changes, denied } = await work.status();
  const edited = new Set(
    changes.filter(({ change }) => change === 'modified').map(({ path }) => path),
  );
  const paths = new Set(denied.map(({ path }) => path));
  const firstBelow = new Map(
    [...paths].reverse().flatMap((path) => pathsUpFrom(path).map((above) => [above, path])),
  );
  return [...new Set(waiting)].flatMap((path) => {
    const at = pathsUpFrom(path).findLast((each) => paths.has(each)) ?? firstBelow.get(path);
    if (at === undefined) return [];
    const hint = edited.has(at)
      ? discardHint(at, false)
      : `move ${pathAsShellArgument(at)} away, then run wn pull`;
    return [{ path, hint }];
  });
}

/** A path and the folders above it. */
function pathsUpFrom(path: string): readonly string[] {
  return path === '' ? [] : [path, ...pathsUpFrom(parentPath(path))];
}

/**
 * Stays connected to the remotes until it is interrupted. If asked to commit, also commits each later
 * save, unless the commit is under a claim. Throws `usage` if there are no remotes.
 */
export async function stayInSync(
  context: Context,
  options: SynchroniseOptions,
  told: (what: FollowReport) => Promise<void>,
): Promise<void> {
  const { repository, remotes, waits, heldBack } = await begin(context, options);
  const commitsSaves = options.commit !== null && repository.replica.author.tokens.length === 0;
  if (heldBack !== null && !commitsSaves) throw heldBack;
  if (waits !== null) await context.stderr.write(`${waits}\n`);
  if (remotes.length === 0) throw new WnError('usage', 'nothing to follow', { hint: NO_REMOTE });
  await tryIntroduceDevice(context, repository);
  const warn = (text: string): Promise<void> => context.stderr.write(`${escapeTerminal(text)}\n`);
  if (options.commit !== null && !commitsSaves)
    await warn('under a claim, wn commits only once; for later changes, run wn commit');
  await withLiveWorkspace(context, repository, (live) => {
    if (commitsSaves)
      autoCommitSavedFiles(live, new ConflictWatch(live), (problem) => warn(problemText(problem)));
    const now = async (): Promise<readonly Remote[]> =>
      remotesToFollow(context, await currentRemotes(repository.replica, live.shared), options);
    return followRemotes(context, live, now, told);
  });
}

/** Leaves out a ticket's folders and storages, if wn can stay connected to another of its addresses. */
function remotesToFollow(
  { cwd }: Context,
  all: readonly Remote[],
  { remotes: names }: SynchroniseOptions,
): readonly Remote[] {
  const wanted = all.filter((remote) => isWanted(remote, names));
  const fit = wanted.filter(
    (remote) => remote.learned !== true || endpointOrNull(remote, cwd)?.canFollow,
  );
  return fit.some(({ learned }) => learned) ? fit : wanted;
}

function isWanted({ name, url }: Remote, names: readonly string[] | null): boolean {
  return !meansAllLanMembers(url) && names?.includes(name) !== false;
}

interface SyncStart {
  readonly repository: Repository;
  readonly remotes: readonly Remote[];
  readonly lan: LanOptions | null;
  readonly refused: readonly SkippedPath[];
  readonly late: readonly string[];
  readonly unsynced: readonly string[];
  /** The reason why the first commit must wait. Null if it was made or not wanted. */
  readonly waits: string | null;
  /** Set if the first commit would have changed too much for a run that nobody watches. */
  readonly heldBack: WnError | null;
  /** This device's capabilities before the exchange. */
  readonly rights: ReadonlySet<CapId>;
  /** This copy's commits after this seq hadn't been sent before the exchange. */
  readonly sentSeq: number;
}

async function begin(context: Context, options: SynchroniseOptions): Promise<SyncStart> {
  const repository = await openCurrentRepository(context);
  const { replica } = repository;
  const sentSeq = (await newestSentSeq(replica)) ?? newestOwnSeq(replica);
  let waits: string | null = null;
  let heldBack: WnError | null = null;
  const committing = options.commit && commitAll(context, repository, options.commit);
  const committed = await committing?.catch((error: unknown) => {
    if (error instanceof WnError && error.code === 'mass_change') heldBack = error;
    else waits = waitingFor(error);
    return null;
  });
  if (committed?.heldBack !== undefined) heldBack = committed.heldBack.error;
  const all = chosen(await currentRemotes(replica), options.remotes);
  const remotes = all.filter(({ url }) => !meansAllLanMembers(url));
  const lan = lanOptions(repository, options, all);
  const { refused = [], late = [] } = committed ?? {};
  const rights = rightsHere(repository);
  const unsynced = committed?.materialised?.unsynced ?? [];
  return { repository, remotes, lan, refused, unsynced, late, waits, heldBack, rights, sentSeq };
}

function rightsHere({ replica }: Repository): ReadonlySet<CapId> {
  return new Set(replica.author.held.map(({ id }) => id));
}

/**
 * If the exchange brought this device a new capability, commits the paths that were left out
 * before. Null if it didn't.
 */
async function commitRegained(
  context: Context,
  { commit }: SynchroniseOptions,
  { repository, refused, rights, late: before }: SyncStart,
): Promise<Pick<SyncStart, 'refused' | 'late'> | null> {
  if (commit === null || refused.length === 0) return null;
  if ([...rightsHere(repository)].every((id) => rights.has(id))) return null;
  const { refused: left, late = [] } = await commitAll(context, repository, commit);
  return { refused: left, late: [...before, ...late] };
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
  const { ends } = await exchangeWithRemotes(context, repository, remotes, mode, { withFailover });
  return { ...first, ends: mergeExchangeRounds(first.ends, ends) };
}

/**
 * Turns a `clock` error into a note. This device can't commit while its earlier commits are dated
 * in the future, but the exchange can still run. Rethrows other errors.
 */
function waitingFor(error: unknown): string {
  if (!(error instanceof WnError) || error.code !== 'clock') throw error;
  return `the commit waits until ${String(error.details['until'])}: ${error.message}`;
}

async function commitAll(
  context: Context,
  repository: Repository,
  { message, token }: NonNullable<SynchroniseOptions['commit']>,
): Promise<CommitOutcome> {
  const unattended = !context.interactive;
  const commitOptions = { message, unattended, automatic: unattended, leavesAll: true };
  const committer = await committerOf(context, repository, { token });
  return commitUnlessBranchSwitched(repository, commitOptions, committer);
}

/**
 * Whether to look for members in the local network. The flag or a remote asks for it explicitly,
 * and then finding nobody is an error. The setting `discovery.lan` only applies if no remotes are
 * named.
 */
function lanOptions(
  { replica }: Repository,
  { lan, remotes }: SynchroniseOptions,
  chosen: readonly Remote[],
): LanOptions | null {
  const named = chosen.find(({ url }) => meansAllLanMembers(url));
  if (named !== undefined) return { name: named.name, remembered: true, required: true };
  if (lan) return { name: 'lan', remembered: false, required: true };
  const looks = remotes === null && settingOf(replica.config, 'discovery.lan');
  return looks ? { name: 'lan', remembered: false, required: false } : null;
}

/** Throws `not_found`. */
function chosen(remotes: readonly Remote[], names: readonly string[] | null): readonly Remote[] {
  if (names === null) return remotes;
  return [...new Set(names)].map((name) => {
    const found = remotes.find((remote) => remote.name === name);
    if (found !== undefined) return found;
    const known = remotes.map((remote) => remote.name).join(', ');
    throw new WnError('not_found', `no remote is named ${name}`, {
      hint: known === '' ? NO_REMOTE : `there are: ${known}`,
    });
  });
}

async function resultOf(
  repository: Repository,
  { name, sent, received, bytes, ms, error, mailbox, coveredBy }: RemoteOutcome,
  tolerateMs: number,
): Promise<RemoteResult> {
  const counts = { sent, received, bytes, ms };
  if (error === null) return { name, ok: true, ...counts, ...(mailbox && { mailbox }) };
  const { code, message, hint } = error;
  const failure = { code, message, ...(hint !== undefined && { hint }) };
  if (coveredBy !== undefined) return { name, ok: false, ...counts, error: failure, coveredBy };
  const sinceMs = isRetryable(error) ? await msSinceLastSync(repository, name) : null;
  // After the clock was set back, the last exchange seems to be in the future.
  const tolerated = sinceMs !== null && Math.abs(sinceMs) < tolerateMs;
  return { name, ok: false, ...counts, error: failure, ...(tolerated && { toleratedMs: sinceMs }) };
}

/** The time since the last successful exchange. Null if there was none. */
async function msSinceLastSync({ replica }: Repository, name: string): Promise<number | null> {
  const { storage, clock } = replica.ports;
  const memory = await loadRemoteState(storage, name);
  return memory === null ? null : clock.wallMs() - Date.parse(memory.lastOkAt);
}

/** Adds notes to an error's hint, since an error has no other place for them. */
function withNotes(error: WnError, notes: readonly string[], result?: SyncResult): WnError {
  if (notes.length === 0 && result === undefined) return error;
  const { code, message, details } = error;
  const hints = [error.hint, ...notes].filter((each) => each !== undefined);
  const hint = hints.length === 0 ? {} : { hint: hints.join('; ') };
  return new WnError(code, message, { ...hint, details, result, cause: error });
}

function describeFailures(failed: readonly RemoteResult[], all: readonly RemoteResult[]): string {
  const names = failed.map(({ name }) => name).join(', ');
  return `${failed.length} of ${all.length} remotes failed (${names}); the rest is done`;
}
