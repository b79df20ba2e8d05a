/** Compares the folder with the workspace: what a commit would leave out, and what isn't written yet. */
import { nextStepOf, adviceOf, messageAndHint } from '../../core/errors.js';
import { unfinished } from '../../core/hints/commandName.js';
import { INNER_REPOSITORY, repositoryFinder } from '../../core/innerRepository.js';
import { named, say, type UserText } from '../../core/phrase.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { nonEmpty } from '../../core/collections.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';
import { choicesAt, type DisputedFiles } from '../../tree/conflicts/disputeHints.js';
import { strongChangesAmong } from '../../tree/conflicts/strongChanges.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { automaticHoldsAmong } from '../../tree/commit/heldEdits.js';
import { ownOverruledCommits, readLostNotes } from '../../tree/commit/lostNotes.js';
import type { StatusOptions } from '../../tree/commit/readStatus.js';
import {
  isBelowAnyFolder,
  matchesPathFilter,
  overlapsPathFilter,
  type SkippedPath,
  whyUnsafePath,
} from '../../tree/paths/names.js';
import { heldPointOf } from '../../tree/scan/heldDisks.js';
import { CONFIRM_MASS_CHANGE } from '../../tree/scan/massChange.js';
import type { WorkDirStatus } from '../../tree/scan/uncommitted.js';
import type { FileWithInvalidFields } from '../../tree/text/invalid.js';
import { readUnwrittenRecord } from '../../tree/write/unwrittenRecord.js';
import { lacksChunks, pathsInUse, unwrittenPathsComparedOnce } from '../../tree/write/upToDate.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import {
  blockedByIgnored,
  blockedByPendingRename,
  type BlockedPath,
} from '../trouble/blockedPaths.js';
import { readFailedCommit, readHeldBackCommit, type FailedCommit } from '../workspace/heldBack.js';
import {
  heldBackText,
  listOpenCommits,
  pendingCommitResult,
  waysOut,
  withPendingHints,
  type PendingCommitResult,
} from '../strong/openCommits.js';
import type { Repository } from '../workspace/repository.js';
import { finding, findingOfAdvice, type CopyFinding, type FindingKind } from './finding.js';
import { NAMES_SHOWN } from './mergeEqual.js';
import { packageAdvice } from './packageAdvice.js';
import { outsideCommit, type PathOutsideCommit } from './outsideCommit.js';
import type { HeldPath, UnwrittenPath } from '../../tree/paths/holds.js';
import { MissingFolderError } from '../../repo/omittedFolders.js';

export interface FilesStatus extends Omit<WorkDirStatus, 'files' | 'bytes' | 'lookalikes'> {
  readonly clean: boolean;
  /** Paths with received changes that aren't written to disk yet. */
  readonly waiting: readonly string[];
  /** The part of `waiting` whose content hasn't arrived completely. */
  readonly incomplete: readonly string[];
  /** The part of `waiting` that a program is using. Absent if there is none. */
  readonly inUse?: readonly UnwrittenPath[];
  /** The part of `waiting` whose place an ignored file takes. Absent if there is none. */
  readonly blocked?: readonly BlockedPath[];
  /** The part of `waiting` that stays until a conflict is decided. Absent if there is none. */
  readonly disputed?: readonly UnwrittenPath[];
  /** Why wn doesn't commit the changes by itself. Absent unless it has held a commit back. */
  readonly heldBack?: string;
  /** Changes that an ordinary commit leaves out. Absent if there are none. */
  readonly needStrong?: readonly HeldPath[];
  /** Absent if there are none. */
  readonly pendingCommits?: readonly PendingCommitResult[];
  /** The places at which those have lost a race. Absent if there are none. */
  readonly uncommittedConflicts?: number;
  /** Present if one answer can decide several such files. */
  readonly disputedTogether?: DisputedFiles;
  /** All that is on disk, but wouldn't get into an ordinary commit. Absent if there is nothing. */
  readonly leftOut?: readonly PathOutsideCommit[];
}

/** Scans the paths `under`, or all. */
export async function readFilesStatus(
  repository: Repository,
  under?: readonly string[],
  options?: StatusOptions,
): Promise<FilesStatus> {
  const { replica, work } = repository;
  const state = await work.treeStateForScan(under);
  const status = await work.status(under, state, options);
  const { files: _files, bytes: _bytes, lookalikes: _lookalikes, ...tree } = status;
  const shown = work.followed.shown();
  const unwritten = shown ? await unwrittenPathsComparedOnce(shown, state, work.dir) : [];
  // An anchor writes no files, so it only waits for their content.
  const waits = (path: string): boolean => !replica.ports.isBare || lacksChunks(replica, path);
  const waiting = unwritten.filter((path) => matchesPathFilter(path, under) && waits(path));
  const inUse = pathsInUse(replica, state, work.dir, waiting);
  const blocked = [
    ...blockedByIgnored(repository, state, waiting),
    ...(await blockedByPendingRename(repository, waiting)),
  ];
  const { reasonAt } = work.heldFiles(state);
  const disputed = waiting.flatMap((path) => reasonAt(path) ?? []);
  const clean = tree.changes.length === 0;
  const heldBack = clean ? null : readHeldBackCommit(replica);
  const { disputes, disputedTogether, ...strong } = await strongChangesAmong(work, tree.changes);
  const open = await listOpenCommits(repository, under === undefined ? tree.changes : undefined);
  const needStrong = await withPendingHints(repository, strong.needStrong, open);
  const pendingCommits = open
    .filter(({ files }) => files.some((path) => matchesPathFilter(path, under)))
    .map(pendingCommitResult);
  return {
    clean,
    ...tree,
    waiting,
    incomplete: waiting.filter((path) => lacksChunks(shown ?? replica, path)),
    ...nonEmpty({ inUse, blocked, disputed, pendingCommits }),
    ...(heldBack !== null && { heldBack }),
    ...(needStrong.length > 0 && { needStrong }),
    ...(disputes > 0 && { uncommittedConflicts: disputes }),
    // The folder may have further disputes outside of the scanned paths.
    ...(disputedTogether && under === undefined && { disputedTogether }),
    ...outsideCommit(
      repository,
      status,
      [...automaticHoldsAmong({ replica, dir: work.dir, state }, under), ...needStrong],
      under !== undefined,
    ),
  };
}

export function fileFindings(repository: Repository, files: FilesStatus): readonly CopyFinding[] {
  const { replica, work } = repository;
  const { changes, refused, leftOut = [], ambiguous, invalid, skippedPatterns } = files;
  const { pendingCommits = [] } = files;
  const mayCommitAll =
    work.followed.name === null && pendingCommits.length === 0 && hasChangesToCommit(files);
  const refusedPaths = new Set(refused.map(({ path }) => path));
  const failure = files.clean ? null : readFailedCommit(replica);
  // Without any right, one finding about the right explains all changes.
  const hasRight = replica.author.held.length > 0;
  return [
    ...(changes.length > 0 ? changeFindings(files, mayCommitAll) : []),
    ...(failure === null ? [] : [failedCommitFinding(failure)]),
    ...(files.disputedTogether ? [disputedFilesFinding(files.disputedTogether)] : []),
    ...leftOut
      .filter(({ kind }) => hasRight || kind !== 'denied')
      .filter(({ reason }) => reason !== 'waits_for_edit' && reason !== 'pending_commit')
      .map(outsideCommitFinding),
    ...waitingFindings(leftOut),
    ...pendingCommits.map((each) => pendingCommitFinding(each, replica.ports.clock.wallMs())),
    ...packageAdvice(files.packages ?? []).map((advice) => finding('packages', advice)),
    ...lostEditFindings(repository),
    ...ambiguous.map((path) =>
      finding('ambiguous_move', {
        subject: path,
        message: say`${named(path)}: ${AMBIGUOUS}`,
        repair: say`${unfinished('mv')} moves a file for certain`,
      }),
    ),
    ...invalid.filter(({ path }) => !refusedPaths.has(path)).map(invalidFinding),
    ...skippedPatterns.map(({ folder, first, count }) => {
      const which = count === 1 ? first : `${first} and ${count - 1} more`;
      const message = say`${named(folder)}/: ignore patterns not applied, too slow or too many: ${which}`;
      const repair = 'use fewer or simpler patterns there';
      return finding('skipped_patterns', { subject: folder, message, repair, line: message });
    }),
    ...(files.waiting.length > 0 ? unwrittenFindings(repository, files) : []),
  ];
}

/** False if a commit would leave all changes out. Their findings name the next step then. */
export function hasChangesToCommit({
  changes,
  denied,
  refused,
  needStrong = [],
}: FilesStatus): boolean {
  const held = new Set([...denied, ...refused, ...needStrong].map(({ path }) => path));
  return changes.some(({ path }) => !held.has(path));
}

/** The files that wait for the same edits share a finding. */
function waitingFindings(leftOut: readonly HeldPath[]): readonly CopyFinding[] {
  const waiting = leftOut.filter(({ reason }) => reason === 'waits_for_edit');
  return [...Map.groupBy(waiting, ({ waitsFor }) => waitsFor).values()].map((group) => {
    const { message, repair = '' } = adviceOf(group[0]!.why);
    const paths = firstFew(group.map(({ path }) => path));
    return finding('left_out', { message: say`${paths} ${message}`, repair });
  });
}

function pendingCommitFinding(commit: PendingCommitResult, nowMs: number): CopyFinding {
  const [subject = ''] = commit.files;
  const message = heldBackText(commit, nowMs);
  return finding('needs_strong', { subject, message, repair: waysOut(commit) });
}

function disputedFilesFinding({ folder, paths }: DisputedFiles): CopyFinding {
  const message = `your changes of ${paths.length} files have lost a race: ${firstFew(paths, NAMES_SHOWN)}`;
  return finding('needs_strong', { message, repair: choicesAt(folder) });
}

/** Committed edits that have lost a race, and that no shared conflict counts any more. */
function lostEditFindings({ replica }: Repository): readonly CopyFinding[] {
  return [...readLostNotes(replica).values()].flatMap(({ node, isReopened }) => {
    const path = replica.view.pathOf(node);
    if (isReopened || path === null || ownOverruledCommits(replica, node)) return [];
    const message = say`${named(path)}: your committed edit has lost a race`;
    const repair = say`see both versions: ${wn('conflicts', [workspacePath(path)])}`;
    return finding('conflicts', { subject: path, message, repair });
  });
}

const LEFT_OUT_REPAIR = say`remove that cause and run ${wn('commit')}, or name the path in .wnignore`;
const AMBIGUOUS = 'could be any of several moved files, so wn takes it as new';

function outsideCommitFinding(outside: PathOutsideCommit): CopyFinding {
  const { kind } = outside;
  if (kind === 'denied') return pathFinding(kind, outside, wn('request'), ' can’t be committed: ');
  return pathFinding(
    kind,
    outside,
    kind === 'needs_strong' ? wn('commit', { strong: true }) : LEFT_OUT_REPAIR,
  );
}

function pathFinding(
  kind: FindingKind,
  skipped: SkippedPath,
  repair: UserText,
  link = ': ',
): CopyFinding {
  const advice = adviceOf(skipped.why);
  const message = say`${named(skipped.path)}${link}${advice.message}`;
  return findingOfAdvice(kind, { ...advice, message }, repair, skipped.path);
}

export function invalidFinding({ path, code, why }: FileWithInvalidFields): CopyFinding {
  const repair = say`correct the file, then run: ${wn('commit')}`;
  return pathFinding('invalid', { path, why: `${code}: ${why}` }, repair);
}

function failedCommitFinding(failure: FailedCommit): CopyFinding {
  const message = `the last automatic commit failed: ${failure.message}`;
  const repair = nextStepOf(failure) ?? say`to try it by hand: ${wn('commit')}`;
  return finding('commit_failed', { message, repair });
}

function changeFindings(
  { changes, heldBack }: FilesStatus,
  canCommit: boolean,
): readonly CopyFinding[] {
  const toCommit = canCommit ? say`; to commit and send them: ${wn('sync', { commit: true })}` : '';
  const uncommitted = finding('uncommitted', {
    message: `${countWithNoun(changes.length, 'change')} not committed`,
    repair: say`to see the changes: ${wn('status')}${toCommit}`,
    line: null,
  });
  if (heldBack === undefined) return [uncommitted];
  const message = `wn doesn’t commit this by itself: ${heldBack}`;
  const repair = say`if you meant it, run: ${CONFIRM_MASS_CHANGE}`;
  return [uncommitted, finding('held_back', { message, repair })];
}

function inUseFinding(skipped: UnwrittenPath): CopyFinding {
  const link = ': received changes wait, because ';
  const found = pathFinding('in_use', skipped, 'close the file in that program', link);
  return { ...found, repair: say`${found.repair}, then run: ${wn('sync')}` };
}

function innerRepositoryFinding(folder: string): CopyFinding {
  const message = say`${named(folder)}: received changes wait, because it ${INNER_REPOSITORY.message}`;
  return finding('unwritten', { subject: folder, message, repair: INNER_REPOSITORY.repair });
}

function retryHint({ replica, work }: Repository, path: string): UserText {
  const missing = work.followed.name === null ? null : MissingFolderError.of(work.shown);
  if (missing !== null) return messageAndHint(missing);
  if (work.followed.name !== null)
    return say`drop the local changes that are in the way, then run: ${wn('sync')}`;
  return replica.author.mayChange ? say`to try again: ${wn('commit')}` : discardHint(path, false);
}

/**
 * True if files wait only because their update was stopped, or still runs. An update that ends records
 * what it couldn't write, unless the file waits for the commit of an edit, a move or a delete.
 */
function isUpdateUnfinished({ replica, work }: Repository, { changes }: FilesStatus): boolean {
  if (work.followed.name !== null || replica.config.remotes.length === 0) return false;
  return (
    changes.every(({ change }) => change === 'added') &&
    readUnwrittenRecord(replica.ports.storage) === null
  );
}

function unfinishedUpdateFinding(paths: readonly string[]): CopyFinding {
  const message = `a clone or sync hasn’t finished writing ${firstFew(paths, NAMES_SHOWN)}`;
  return finding('unwritten', { message, repair: say`if it was stopped, run: ${wn('pull')}` });
}

function unwrittenFindings(repository: Repository, files: FilesStatus): readonly CopyFinding[] {
  const {
    waiting,
    incomplete,
    inUse = [],
    keptBack = [],
    blocked = [],
    disputed = [],
    denied,
    needStrong = [],
  } = files;
  const [all, lacking] = [new Set(waiting), new Set(incomplete)];
  const hints = new Map(blocked.map(({ path, hint }) => [path, hint]));
  const keptEdits = keptBack.filter(({ path }) => !hints.has(path));
  const held = [...needStrong, ...files.refused];
  const explained = new Set(
    [...denied, ...inUse, ...keptEdits, ...held.filter(({ path }) => !lacking.has(path))].map(
      ({ path }) => path,
    ),
  );
  const reasons = new Map(disputed.map((each) => [each.path, each]));
  const isFull = lacking.size > 0 && chunkPlanOf(repository.replica) !== null;
  const { followed } = repository.work;
  let lacksTagged: boolean | undefined;
  const awaitsContents = (): boolean =>
    (lacksTagged ??= followed.name !== null && followed.missingBlobs().length > 0);
  const unwritten = (path: string): CopyFinding => {
    const reason = reasons.get(path);
    if (reason !== undefined)
      return pathFinding('unwritten', reason, wn('conflicts'), ' can’t be updated yet: ');
    if (lacking.has(path)) {
      const message = say`${named(path)}: its newest content is not here yet`;
      const repair = isFull
        ? say`this disk is too full; free some space, then run: ${wn('sync')}`
        : say`run ${wn('sync')} with a copy that has it`;
      return finding('missing_content', { subject: path, message, repair });
    }
    if (awaitsContents()) {
      const message = say`${named(path)}: received changes wait, because some contents of the tag are not here yet`;
      const repair = say`run ${wn('sync')} with a copy that has them`;
      return finding('missing_content', { subject: path, message, repair });
    }
    const message = say`${named(path)}: received changes are not in the file yet`;
    const repair = hints.get(path) ?? retryHint(repository, path);
    return finding('unwritten', { subject: path, message, repair });
  };
  const repositoryOf = repositoryFinder(repository.work.dir);
  const inner = [...new Set(waiting.flatMap((path) => repositoryOf(path) ?? []))];
  const paths = waiting
    .filter((path) => !overlapsPathFilter(path, inner))
    .filter((path) => !isBelowAnyFolder(path, all) && !explained.has(path))
    .filter((path) => heldPointOf(repository.work.dir, path) === undefined);
  const isUnfinished = isUpdateUnfinished(repository, files);
  const hasOwnCause = (path: string): boolean =>
    !isUnfinished ||
    reasons.has(path) ||
    lacking.has(path) ||
    hints.has(path) ||
    whyUnsafePath(path) !== null;
  const withCause = new Set(paths.filter(hasOwnCause));
  const rest = paths.filter((path) => !withCause.has(path));
  return [
    ...inUse.map(inUseFinding),
    ...inner
      .filter((folder) => !files.refused.some(({ path }) => path === folder))
      .map(innerRepositoryFinding),
    ...(rest.length > 0 ? [unfinishedUpdateFinding(rest)] : []),
    ...[...withCause].map(unwritten),
  ];
}
