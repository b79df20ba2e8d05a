/** The first step of a sync: commits the changes on disk, if the user asked for that. */
import { hasCode, rethrowIfBug, WnError } from '../../core/errors.js';
import { showId, type CapId } from '../../core/model/ids.js';
import { newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import type { CommitOutcome } from '../../tree/commit/workCopy.js';
import { hasUnexplainedFiles } from '../../tree/restored/newerFiles.js';
import { isPlaceNew } from '../../tree/restored/placeNote.js';
import { confirmPackages } from '../findings/packageAdvice.js';
import { noticesOfCommit } from '../results/committed.js';
import { mergeNotices, type Notices } from '../results/notices.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { chooseRemotes } from './chooseRemotes.js';
import { askAboutSaves } from './askAboutSaves.js';
import { confirmCommittedDeletion } from '../workspace/confirmDeletion.js';
import { commitUnlessBranchSwitched, confirmBranchSwitch } from '../remotes/gitBranch.js';
import { newestSentSeq } from '../remotes/remotes.js';
import { type Repository } from '../workspace/repository.js';
import { committerOf } from '../strong/commitLevel.js';
import type { SynchroniseOptions, SyncRun } from './types.js';
import { justSavedFiles, recordLateMessage } from './lateMessage.js';
import { isDamaged, isHealable } from './healStep.js';
import { askAboutSecretsOnDisk } from '../workspace/secretQuestions.js';

const HOLDS_BACK: ReadonlySet<WnError['code']> = new Set(['mass_change', 'check_failed']);

export interface SyncCommit {
  /** The commit's printed id. Null if none was made. */
  readonly commit: string | null;
  readonly notices: Notices;
  /** False if no commit was wanted, or if it has failed. */
  readonly hasScanned: boolean;
  /** The reason why the first commit must wait. Null if it was made or not wanted. */
  readonly waits: string | null;
  /** Set if the first commit would have changed too much for a run that nobody watches, or if the check has refused it. */
  readonly heldBack: WnError | null;
  /** Set if damage has prevented the first commit. */
  readonly damage: WnError | null;
  /** True if this copy had damage before the exchange, which may be why paths were left out. */
  readonly wasDamaged: boolean;
  /** This device's capabilities before the exchange. */
  readonly rights: ReadonlySet<CapId>;
  /** This copy's commits after this seq hadn't been sent before the exchange. */
  readonly sentSeq: number;
}

/** A commit that has to wait is no error here, because the exchange can still run. */
export async function commitBeforeExchange(run: SyncRun): Promise<SyncCommit> {
  const { context, repository, options } = run;
  const { replica } = repository;
  const sentSeq = (await newestSentSeq(replica)) ?? newestOwnSeq(replica);
  let waits: string | null = null;
  let heldBack: WnError | null = null;
  let damage: WnError | null = null;
  // The commit or the exchange meets the same error, and reports it.
  await pullIfRestored(run).catch(rethrowIfBug);
  const committing = options.commit && commitAll(run, options.commit);
  const committed = await committing?.catch((error: unknown) => {
    if (error instanceof WnError && HOLDS_BACK.has(error.code)) heldBack = error;
    else if (isHealable(repository, error)) damage = error;
    else waits = waitingFor(error);
    return null;
  });
  if (committed?.heldBack !== undefined) heldBack = committed.heldBack.error;
  const { command } = context.shared;
  const earlier = { ...command?.commitNotices, refused: [] };
  const notices = mergeNotices(earlier, committed ? noticesOfCommit(committed) : {});
  if (command) command.commitNotices = notices;
  const rights = rightsHere(repository);
  const commit = committed?.commit ? showId(committed.commit.id) : null;
  const wasDamaged = notices.refused !== undefined && isDamaged(repository);
  const hasScanned = Boolean(committed);
  return { commit, notices, hasScanned, waits, heldBack, damage, wasDamaged, rights, sentSeq };
}

/** True if an exchange has healed this copy or brought it a capability, so more can be committed. */
export function isCommitDue(repository: Repository, last: SyncCommit): boolean {
  if (last.damage !== null) return true;
  if (last.notices.refused === undefined) return false;
  const isHealed = last.wasDamaged && !isDamaged(repository);
  return isHealed || [...rightsHere(repository)].some((id) => !last.rights.has(id));
}

/** Later rounds commit what `first` has left out, and throw if damage still prevents that. */
export async function commitIfDue(run: SyncRun, first: SyncCommit | null): Promise<SyncCommit> {
  const { repository, options } = run;
  if (first === null) return commitBeforeExchange(run);
  if (!isCommitDue(repository, first)) return first;
  const { commit } = options;
  if (first.damage !== null || commit === null) {
    const again = await commitBeforeExchange(run);
    if (again.damage !== null) throw again.damage;
    return { ...again, sentSeq: first.sentSeq };
  }
  const again = noticesOfCommit(await commitAll(run, commit));
  return {
    ...first,
    notices: mergeNotices({ ...first.notices, refused: [] }, again),
    rights: rightsHere(repository),
    wasDamaged: isDamaged(repository),
  };
}

/** The files of a restored folder may hold commits that its history lacks. Those are no edits. */
async function pullIfRestored({ context, repository, options }: SyncRun): Promise<void> {
  const { work, replica } = repository;
  if (options.commit === null || options.mode === 'push') return;
  if (isPlaceNew(work)) await work.updateFiles();
  if (!hasUnexplainedFiles(replica.ports.storage)) return;
  const { remotes, lan } = await chooseRemotes(repository, options);
  await exchangeWithRemotes(context, repository, remotes, 'pull', 'bestEffort', { lan });
}

function rightsHere({ replica }: Repository): ReadonlySet<CapId> {
  return new Set(replica.author.held.map(({ id }) => id));
}

/**
 * Turns a `clock` error into a note. This device can't commit while its earlier commits are dated
 * in the future, but the exchange can still run. Rethrows other errors.
 */
function waitingFor(error: unknown): string {
  if (!hasCode(error, 'clock')) throw error;
  return `the commit waits until ${String(error.details['until'])}: ${error.message}`;
}

async function commitAll(
  { context, repository, options: { isScheduled = false } }: SyncRun,
  { message, token, allowsMassChange = false }: NonNullable<SynchroniseOptions['commit']>,
): Promise<CommitOutcome> {
  if (context.interactive && !allowsMassChange) {
    await confirmBranchSwitch(context, repository);
    const { changes, packages } = await repository.own.status();
    await confirmCommittedDeletion(context, repository.replica, changes);
    await confirmPackages(context, repository.replica, packages);
  }
  const allowedSecrets = await askAboutSecretsOnDisk(context, repository.own);
  const automatic = !context.interactive;
  const unattended = automatic && !allowsMassChange;
  const commitOptions = { message, unattended, automatic, leavesAll: true, allowedSecrets };
  const committer = committerOf(context, repository, { token });
  const save = isScheduled ? 'automatic' : 'typed';
  const answers = isScheduled ? {} : await askAboutSaves(context, repository);
  const committed = await commitUnlessBranchSwitched(
    repository,
    { ...commitOptions, ...answers, save },
    committer,
  );
  if (message && committed.commit === null && !isScheduled)
    await recordLateMessage(context, repository, message, justSavedFiles(repository), committed);
  return committed;
}
