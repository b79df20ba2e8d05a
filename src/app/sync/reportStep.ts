/** The last step of a sync: builds its result, and chooses the exit code. */
import { nonEmpty } from '../../core/collections.js';
import { EXIT, WnError, joinHints, messageAndHint } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import { claimedAndChangedSince } from '../../tree/commit/claimedFiles.js';
import { NOTICES } from '../findings/noticeTable.js';
import { storeUntold } from '../workspace/untoldFile.js';
import { noticesIn, noticeTexts, untoldNotices } from '../findings/presentNotices.js';
import { withoutToldClaims } from '../results/claimedTold.js';
import { skippedPathsMessage } from '../results/committed.js';
import { mergeNotices, type Notices } from '../results/notices.js';
import { adoptedFilesResult } from '../results/adoptedFiles.js';
import { countWithNoun } from '../results/counted.js';
import { namesInProse } from '../results/inWords.js';
import { untoldSeedingProblem } from '../remotes/seedingState.js';
import { resultOf, ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import {
  exitCodeOfGaps,
  gapsOfRefusal,
  gapsText,
  mayCloseByItself,
  withoutGapNotes,
  type Gap,
} from '../remotes/gaps.js';
import { readTroubleElsewhere, undeliveredAtText } from '../remotes/fileTrouble.js';
import { askAboutSilentServers } from '../remotes/reportCalls.js';
import { noteGapsSince } from '../remotes/remotes.js';
import { withPendingHints } from '../strong/openCommits.js';
import { type Repository } from '../workspace/repository.js';
import { refusedCommitsText } from '../results/refusedCommits.js';
import {
  changedNodes,
  combinedPaths,
  ownPathsAfter,
  receivedFiles,
  type NodesWithAuthors,
} from './changedFiles.js';
import { blockedAmong } from '../trouble/blockedPaths.js';
import { withToldHolds } from '../workspace/toldHolds.js';
import { NO_REMOTE } from './chooseRemotes.js';
import type { SyncExchange } from './syncLoop.js';
import type {
  RemoteResult,
  SynchroniseOptions,
  SyncResult,
  SyncRun,
  SyncSummary,
} from './types.js';
import { LOST_A_RACE, toDecideAt } from '../../tree/commit/lostRace.js';
import { leftOutAfterExchange } from '../../tree/conflicts/strongChanges.js';
import { countDisputes, listDisputes } from '../../tree/conflicts/disputes.js';
import type { ExchangeEnd } from '../remotes/exchangeEnd.js';
import type { ExchangeVerdict } from '../remotes/exchangeVerdict.js';

/** Throws if no remote could be used. */
export async function reportSync(
  run: SyncRun,
  exchange: SyncExchange,
): Promise<Outcome<SyncResult>> {
  const { context, repository, options } = run;
  const { remotes, lan, exchanged, committed, received } = exchange;
  const { ends, verdict, asked: _asked, notes: exchangeNotes, takenIn, ...rest } = exchanged;
  await askAboutSilentServers(context, repository, verdict.answered);
  const disputes = await listDisputes(repository.work);
  const disputed = new Set(disputes.map(({ path }) => path));
  const found = await noticesOfSync(run, exchange);
  // If no remote has answered, the exit code says only that.
  const countsAsReport = options.isScheduled !== true && verdict.totalFailure === null;
  const { refused: leftOut, keptOut } = committed.hasScanned
    ? await withToldHolds(repository.replica, found.refused ?? [], countsAsReport)
    : { refused: [], keptOut: [] };
  // The commit came before the exchange, so its hint may be out of date.
  const refused =
    leftOut.length > 0
      ? await withPendingHints(
          repository,
          await leftOutAfterExchange(repository.work, leftOut, disputes),
        )
      : null;
  const notices = { ...found, ...(refused && { refused }), ...nonEmpty({ keptOut }) };
  const results = ends.map((end) => remoteResultOf(end, verdict));
  const blocked = await blockedAmong(repository, rest.waiting);
  const { gaps = [] } = rest;
  const isTolerated = await areGapsTolerated(run, exchange);
  const all = [committed.waits, ...exchangeNotes].filter((note) => note !== null);
  // A gap is said once: as a note while it is tolerated, and then as the failure.
  const notes = [
    ...withoutGapNotes(all, gaps),
    ...(isTolerated ? gaps.map(({ message }) => message) : []),
  ];
  const isQuiet = context.quiet && !context.json && options.isScheduled !== true;
  for (const { path } of refused ?? []) disputed.delete(path);
  const hasNoRemote = remotes.length === 0 && lan === null;
  const allNotes = [
    ...notes,
    ...rest.merged
      .filter((path) => disputed.has(path))
      .map((path) => say`${path}: ${LOST_A_RACE}; ${toDecideAt(path)}`),
    ...noticeTexts(notices, ({ place }) => place === 'note' && !isQuiet),
    ...(hasNoRemote && options.mode !== 'push' ? [NO_REMOTE] : []),
  ];
  const changed = changedNodes(repository.replica, received);
  const combined = [
    ...new Set([...combinedPaths(repository.replica, changed.nodes), ...rest.merged]),
  ].sort();
  const result = {
    remotes: results,
    ...rest,
    conflicts: rest.conflicts + countDisputes(repository.replica, disputes),
    refused: [],
    ...notices,
    ...(options.namesFiles === true && {
      changed: summaryOf(run, exchange, changed),
      commit: committed.commit,
    }),
    ...nonEmpty({ blocked, combined }),
    ...(takenIn && { folder: await adoptedFilesResult(repository.work, takenIn) }),
    ...(allNotes.length > 0 && { note: joinTexts(allNotes, '; ') }),
  };
  if (hasNoRemote && options.mode === 'push') {
    throw new WnError('not_found', 'nothing was sent, because this copy has no remote', {
      safe:
        committed.commit === null ? 'your commits stay here' : 'your changes are committed here',
      hint: say`to put a copy on a server: ${wn('clone', [workspacePath(''), 'HOST:DIR'])}; or add one that exists: ${wn('remote add', ['NAME', 'ADDRESS'])}`,
      result,
    });
  }
  const hasNotices = noticesIn(notices, ({ quiet }) => !isQuiet || quiet).length > 0;
  const said = { notes, gaps: isTolerated ? [] : gaps, hasNotices };
  return judgeResult(run, result, exchange, said);
}

/** Those of the commit, of the exchange, and all that no earlier command has written. */
async function noticesOfSync(
  { context, repository, options: { reportsConflicts } }: SyncRun,
  { committed, exchanged: { ends, verdict, unwritten } }: SyncExchange,
): Promise<Notices> {
  // The exchange may have brought claims that this copy didn't know when it committed.
  const sent = claimedAndChangedSince(repository.replica, committed.sentSeq);
  const news = await withoutToldClaims(repository.replica, sent, committed.sentSeq);
  await storeUntold(repository.replica, 'claimed', news);
  // A program may read only the result of the sync, and not that of the commit.
  const claimed = context.json ? sent : news;
  // The error of a sync that reached nobody has no result, in which to report new conflicts.
  const isInVain =
    ends.length > 0 && verdict.answered.length === 0 && ends.every((end) => end.received === 0);
  const untold = await untoldNotices(
    repository,
    (row) => row !== NOTICES.conflicted || (reportsConflicts && !isInVain),
  );
  // The exchange has tried again to write what the commit couldn't.
  return mergeNotices({ ...committed.notices, unwritten, claimed }, untold);
}

function summaryOf(
  { repository: { replica }, options: { mode } }: SyncRun,
  { received, held, committed, exchanged: { ends, verdict } }: SyncExchange,
  changed: NodesWithAuthors,
): SyncSummary {
  const { remotes, knownAnchors = [] } = replica.config;
  const hasSent = ends.some(({ name, sent }) => verdict.answered.includes(name) && sent > 0);
  return {
    mode,
    received: receivedFiles(replica, changed, held),
    strongCommits: received.strong.length,
    otherDecisions: received.decisions - received.strong.length,
    sent: hasSent ? ownPathsAfter(replica, committed.sentSeq) : [],
    anchors: remotes.filter(({ url }) => knownAnchors.includes(url)).map(({ name }) => name),
    incomplete: ends.filter(({ state }) => state.is === 'incomplete').map(({ name }) => name),
  };
}

/** A script that reloads after a pull must not take the old files for the new ones. */
function leftBehindText({ waiting }: SyncResult, { mode }: SynchroniseOptions): string | null {
  if (mode === 'push' || waiting.length === 0) return null;
  const paths = namesInProse(waiting.toSorted(), 3);
  return `uncommitted changes here keep ${paths} from being updated; the rest is done`;
}

/** True while all gaps may close by themselves, and have lasted for less than `tolerateMs`. */
async function areGapsTolerated(
  { repository: { replica }, options: { mode, tolerateMs = 0 } }: SyncRun,
  { exchanged: { gaps = [], verdict } }: SyncExchange,
): Promise<boolean> {
  const { ports } = replica;
  // Only a sync that has looked everywhere can tell that the gaps have closed.
  const isSure = mode !== 'push' && verdict.failures.every(({ coveredBy }) => coveredBy);
  if (gaps.length === 0 && !isSure) return false;
  const sinceMs = await noteGapsSince(ports, gaps.length > 0);
  const isRecent = sinceMs !== null && Math.abs(ports.clock.wallMs() - sinceMs) < tolerateMs;
  return isRecent && gaps.every(mayCloseByItself);
}

/** The error of a sync whose commit was held back. It carries the outcome of the exchange. */
export function heldBackError(heldBack: WnError, ending: Outcome<SyncResult> | WnError): WnError {
  if (ending instanceof WnError) return withNotes(heldBack, [`the sync failed: ${ending.message}`]);
  const { code, details } = heldBack;
  const { message, hint } = heldBack.wording;
  return new WnError(code, message, { hint, details, result: resultOf(ending) });
}

/** Gives the result its exit code, or throws if no remote could be used. */
async function judgeResult(
  { context, repository, options }: SyncRun,
  result: SyncResult,
  { committed: { waits }, exchanged: { ends, verdict }, arrivalFailure }: SyncExchange,
  {
    notes,
    gaps,
    hasNotices,
  }: { notes: readonly UserText[]; gaps: readonly Gap[]; hasNotices: boolean },
): Promise<Outcome<SyncResult>> {
  const { remotes: results, refused } = result;
  const failed = verdict.shortfalls.filter(({ hasAnswered }) => !hasAnswered);
  const sentTo = options.mode === 'pull' ? [] : ends.map(({ name }) => name);
  const refusal =
    refusedCommitsText(result.refusedCommits) ??
    gapsText(gaps) ??
    (await untoldSeedingProblem(context, repository.replica, sentTo));
  const undone =
    refusal ??
    skippedPathsMessage(refused, result.unwritten) ??
    (waits && 'the commit waits; the rest is done') ??
    leftBehindText(result, options);
  const ofHook = arrivalFailure && messageAndHint(arrivalFailure);
  const partly = joinHints(undone, ofHook) || null;
  if (verdict.totalFailure !== null) {
    // The error must include local results, such as paths that weren't committed.
    const hasLocalResults = partly !== null || hasNotices || 'combined' in result;
    throw withNotes(
      verdict.totalFailure,
      [refusal ?? [], notes, ofHook ?? []].flat(),
      hasLocalResults || ends.length > 1 || options.namesFiles === true ? result : undefined,
    );
  }
  if (failed.length > 0) {
    const denials = verdict.failures.flatMap(({ name, error, coveredBy }) =>
      coveredBy ? [] : gapsOfRefusal(name, error),
    );
    const names = failed.map(({ name }) => name).join(', ');
    const failure = `${failed.length} of ${results.length} remotes failed (${names}); the rest is done`;
    const summary = [refusal ?? [], failure, gapsText(denials) ?? [], ofHook ?? []];
    return new ResultWithExitCode(result, EXIT.partly, joinTexts(summary.flat(), '; '));
  }
  if (exitCodeOfGaps(gaps) === EXIT.denied)
    return new ResultWithExitCode(result, EXIT.denied, partly ?? undefined);
  if (partly !== null) return new ResultWithExitCode(result, EXIT.partly, partly);
  const undelivered = options.failOnUndelivered ? await undeliveredText(repository, result) : null;
  if (undelivered !== null)
    return new ResultWithExitCode(result, EXIT.conditionNotMet, undelivered);
  if (!options.failOnConflict || result.conflicts === 0) return result;
  const open = say`${countWithNoun(result.conflicts, 'conflict')} open: see ${wn('conflicts')}`;
  return new ResultWithExitCode(result, EXIT.conditionNotMet, say`${open}; the rest is done`);
}

/** A failure at an earlier release doesn't count, since this sync may have sent the correction. */
async function undeliveredText(repository: Repository, { remotes }: SyncResult) {
  const { failedServers } = await readTroubleElsewhere(repository);
  return undeliveredAtText(
    remotes,
    failedServers.filter(({ isCurrent }) => isCurrent),
  );
}

function remoteResultOf(
  { name, sent, received, bytes, ms, mailbox, through, files }: ExchangeEnd,
  { failures }: ExchangeVerdict,
): RemoteResult {
  const counts = { sent, received, bytes, ms, ...(through !== undefined && { through }) };
  const failed = failures.find((each) => each.name === name);
  if (failed === undefined)
    return { name, ok: true, ...counts, ...(mailbox && { mailbox }), ...(files && { files }) };
  const { name: _name, error, ...excuse } = failed;
  const { code, message } = error;
  const { hint } = error.wording;
  const failure = { code, message, ...(hint !== undefined && { hint }) };
  return { name, ok: false, ...counts, error: failure, ...excuse };
}

/** Adds notes to an error's hint, since an error has no other place for them. */
function withNotes(error: WnError, notes: readonly UserText[], result?: SyncResult): WnError {
  if (notes.length === 0 && result === undefined) return error;
  const { code, wording, details } = error;
  const hint = joinHints(wording.hint, ...notes) || undefined;
  return new WnError(code, wording.message, { hint, details, result, cause: error });
}
