/**
 * Adds to a command's result what only a person at a terminal gets. It takes time to find, and
 * scripts rely on the text that goes to a pipe.
 */
import { readFilesStatus } from '../app/findings/fileFindings.js';
import type { CopyFinding } from '../app/findings/finding.js';
import { committedFiles, type CommittedFiles } from '../app/history/committedFiles.js';
import type { CommitCommandResult } from '../app/results/committed.js';
import { stoppedScheduleFindings } from '../app/schedule/stoppedSchedule.js';
import type { ResumeResult } from '../app/strong/resume.js';
import type { SyncResult } from '../app/sync/types.js';
import { rethrowIfBug, WnError } from '../core/errors.js';
import { Repository } from '../app/workspace/repository.js';
import type { CommandContext } from './context.js';
import { decidingRemoteOf } from '../app/remotes/decidingStorage.js';
import { remoteNamesOf } from '../app/remotes/remoteNames.js';
import { deviceLabel } from '../app/results/authorship.js';
import { openLedger } from '../app/workspace/ledger.js';
import { showDevice } from '../core/model/ids.js';
import { boundFieldsOf, type BoundFile } from '../tree/commit/boundFiles.js';
import { conflictsOfFile } from '../tree/conflicts/conflicts.js';

export interface TerminalDetails {
  /** Of a result that has a commit. */
  readonly files?: CommittedFiles;
  /** Of a strong commit: `origin`, `the anchors` or `this device`. */
  readonly decider?: string;
  /** Of a strong commit: the files in which earlier ones have bound nothing else. */
  readonly wholeFiles?: readonly string[];
  /** Of an undo or a redo: those of the listed files that have a conflict now. */
  readonly inConflict?: readonly string[];
  /** Of a sync. */
  readonly uncommitted?: UncommittedPaths;
  /** Of a sync: the message that stands for the errors of remotes that are out of reach. */
  readonly diagnosis?: string;
  /** Of a sync, whose user may think that the schedule does the same. */
  readonly stoppedSchedule?: readonly CopyFinding[];
}

export interface UncommittedPaths {
  /** An ordinary commit would take these. */
  readonly ready: readonly string[];
  /** These need a right, a strong commit or a confirmation. */
  readonly blocked: readonly string[];
}

/** The command has done its work, so a failure here only leaves the details out. */
export async function withTerminalDetails<Result>(
  context: CommandContext,
  result: Result,
): Promise<Result> {
  const { session } = context.shared;
  if (!(session instanceof Repository)) return result;
  const detailed = await addDetails(context, session, result).catch(rethrowIfBug);
  return detailed instanceof WnError ? result : detailed;
}

async function addDetails<Result>(
  context: CommandContext,
  repository: Repository,
  result: Result,
): Promise<Result> {
  if (isCommit(result)) {
    const files = await filesOf(repository, result);
    const undone = has(result, 'undone') ? conflictsAmong(repository, files) : {};
    return { ...result, ...files, ...undone, ...(await decisionOf(repository, result)) };
  }
  if (isSync(result)) {
    const uncommitted = await uncommittedPaths(repository, result);
    const stoppedSchedule = await stoppedScheduleFindings(context, repository);
    return { ...result, ...(await filesOf(repository, result)), uncommitted, stoppedSchedule };
  }
  if (!isResumed(result)) return result;
  const settled = [];
  for (const one of result.settled)
    settled.push({ ...one, result: await addDetails(context, repository, one.result) });
  return { ...result, settled };
}

async function filesOf(
  repository: Repository,
  { commit = null, index }: { readonly commit?: string | null; readonly index?: number },
): Promise<TerminalDetails> {
  if (commit === null) return {};
  await repository.flush();
  return { files: committedFiles(repository.replica, commit, index) };
}

function conflictsAmong({ replica }: Repository, { files }: TerminalDetails): TerminalDetails {
  const paths = files ? [...files.named.map(({ path }) => path), ...files.unchanged] : [];
  return { inConflict: paths.filter((path) => conflictsOfFile(replica, path).length > 0) };
}

async function decisionOf(
  repository: Repository,
  { index, bound = [] }: CommitCommandResult,
): Promise<TerminalDetails> {
  if (index === undefined) return {};
  const isWhole = ({ path, fields }: BoundFile): boolean =>
    boundFieldsOf(repository.own, path).every((name) => fields.includes(name));
  const wholeFiles = bound.filter(isWhole).map(({ path }) => path);
  return { decider: await deciderText(repository), wholeFiles };
}

async function deciderText(repository: Repository): Promise<string> {
  const { replica } = repository;
  const storage = decidingRemoteOf(repository);
  if (storage !== null) return storage.name;
  const { voters } = (await openLedger(replica)).state.configuration;
  const [voter] = voters;
  if (voter === undefined || voters.length > 1) return 'the anchors';
  if (voter.device === replica.device) return 'this device';
  const remote = remoteNamesOf(repository).get(showDevice(voter.device));
  return remote ?? deviceLabel(replica, voter.device);
}

/** Leaves out the paths that the sync's own commit has refused, since the result names them. */
async function uncommittedPaths(
  repository: Repository,
  { refused }: SyncResult,
): Promise<UncommittedPaths> {
  const { changes, denied, needStrong = [], heldBack } = await readFilesStatus(repository);
  const named = new Set(refused.map(({ path }) => path));
  const hindered = new Set([...denied, ...needStrong].map(({ path }) => path));
  const isBlocked = (path: string): boolean =>
    heldBack !== undefined || !repository.replica.author.mayChange || hindered.has(path);
  const paths = changes.map(({ path }) => path).filter((path) => !named.has(path));
  return { ready: paths.filter((path) => !isBlocked(path)), blocked: paths.filter(isBlocked) };
}

function has(result: unknown, ...names: readonly string[]): boolean {
  return typeof result === 'object' && result !== null && names.every((name) => name in result);
}

function isCommit(result: unknown): result is CommitCommandResult {
  return has(result, 'commit', 'ops', 'refused');
}

function isSync(result: unknown): result is SyncResult {
  return has(result, 'remotes', 'changed');
}

function isResumed(result: unknown): result is ResumeResult {
  return has(result, 'settled') && Array.isArray((result as ResumeResult).settled);
}
