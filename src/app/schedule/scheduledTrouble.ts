/** Makes the trouble of a scheduled run visible, since nobody may ever read its output. */
import { rethrowIfBug, WnError, type FailureWording } from '../../core/errors.js';
import { stampTime, hlcMs } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { printText, printTextsIn, say } from '../../core/phrase.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { sidesOfConflict } from '../../tree/conflicts/conflictSides.js';
import { conflictsInProgramFiles } from '../../tree/conflicts/programConflicts.js';
import { readFilesStatus } from '../findings/fileFindings.js';
import type { CopyFinding, FindingKind } from '../findings/finding.js';
import { findingsIn, readStoredStatus } from '../findings/listFindings.js';
import type { LiveProblem } from '../live/problems.js';
import type { RemoteStatus } from '../remotes/remotes.js';
import type { ConflictedFile } from '../results/notices.js';
import { openConflictsText } from '../results/openConflicts.js';
import { untoldTakenOut } from '../results/quarantined.js';
import type { SyncResult } from '../sync/types.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { updateConflictsFile } from '../trouble/conflictsFile.js';
import {
  notify,
  notifyOfConflicts,
  notifyOfProblems,
  notifyOfTakenOut,
} from '../trouble/notifications.js';
import {
  basisOfConflicts,
  readConflictTally,
  saveConflictTally,
} from '../../tree/conflicts/conflictTally.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { untoldConflicts } from '../trouble/newConflicts.js';
import { untoldOverrides } from '../results/overridden.js';

export interface RunProblem extends CopyFinding {
  /** Tells releases, or a remote's kinds of failure, apart. Unlike the message, it has no times. */
  readonly cause: string;
  /** Of a remote whose sync has failed. */
  readonly failure?: RemoteStatus['failure'];
}

/**
 * Call this before the run, whose commit may close conflicts and whose exchange sends the user's
 * answers, and again after it. Returns the number of new conflicts.
 */
export async function showConflicts(context: Context, repository: Repository): Promise<number> {
  const update = await updateConflictsFile(repository).catch(rethrowIfBug);
  if (update instanceof WnError) return 0;
  await notifyOfConflicts(context, repository, update);
  return update.fresh.length;
}

/** For each file, when a run last named it. */
const REMINDED_PATH = 'reminded-conflicts';
const WEEK_MS = 7 * 24 * 3_600_000;

/**
 * Repeats open conflicts in code and settings, since programs go on reading those files.
 * If one file is due, names them all, so that cron sends one mail a week. `fresh` were just named.
 */
export async function remindOfConflicts(
  context: Context,
  repository: Repository,
  fresh: readonly ConflictedFile[] = [],
): Promise<void> {
  const { replica } = repository;
  const { storage } = replica.ports;
  const nowMs = context.clock.wallMs();
  const tally = readConflictTally(replica);
  if (tally !== null && nowMs < (tally.remindAtMs ?? Infinity)) return;
  const basis = basisOfConflicts(replica);
  const before = (await readJsonCache<Record<NodeId, number>>(storage, REMINDED_PATH)) ?? {};
  const conflicts = conflictsInProgramFiles(replica);
  const named = new Set(fresh.map(({ path }) => path));
  const toldMs: Record<NodeId, number> = {};
  for (const conflict of conflicts) {
    const { node, path } = conflict;
    const { shown, hidden } = sidesOfConflict(replica, conflict);
    // If another command has reported the conflict, its week began no earlier than its last write.
    const writtenMs = [...shown, ...hidden].reduce(
      (newest, at) => Math.max(newest, hlcMs(stampTime(at))),
      toldMs[node] ?? 0,
    );
    toldMs[node] = Math.min(nowMs, named.has(path) ? nowMs : (before[node] ?? writtenMs));
  }
  if (Object.values(toldMs).some((ms) => nowMs - ms >= WEEK_MS)) {
    const paths = conflicts.map(({ path }) => path);
    const text = openConflictsText(repository, paths);
    await warnEvenIfQuiet(context, say`wn: ${text}`);
    await notify(context, repository, printText(text));
    for (const { node } of conflicts) toldMs[node] = nowMs;
  }
  if (JSON.stringify(toldMs) !== JSON.stringify(before))
    await writeJsonCache(storage, REMINDED_PATH, toldMs).catch(rethrowIfBug);
  const count = countConflicts(replica);
  const isUntold =
    count > 0 &&
    (await untoldConflicts(repository)).length + (await untoldOverrides(repository)).length > 0;
  const oldestMs = Object.values(toldMs).reduce((a, b) => Math.min(a, b), Infinity);
  const remindAtMs = oldestMs === Infinity ? null : oldestMs + WEEK_MS;
  await saveConflictTally(replica, isUntold ? null : basis, { count, remindAtMs });
}

/** The problems in the list of findings after a run. Also records them, and shows them on the desktop. */
export async function showProblemsOfRun(
  context: Context,
  repository: Repository,
  ending: SyncResult | WnError,
): Promise<readonly RunProblem[]> {
  const error = ending instanceof WnError ? ending : null;
  if (error?.code === 'interrupted') return [];
  const result = ending instanceof WnError ? (ending.result as SyncResult | undefined) : ending;
  const takenOut = untoldTakenOut(repository.replica, 'desktop');
  if (takenOut !== undefined) await notifyOfTakenOut(context, repository, takenOut);
  const files = await readFilesStatus(repository);
  const stored = await readStoredStatus(repository);
  const failureOf = (name: string) => stored.remotes.find((each) => each.name === name)?.failure;
  // The recorded problems are those of the previous run, or of a process that reports its own.
  const found = findingsIn(repository, files, { ...stored, problems: [] }).filter(
    ({ level, kind }) => level === 'problem' || kind === 'in_use',
  );
  const sinceMs = context.clock.wallMs();
  const notified = new Map<string, LiveProblem>();
  const note = (
    kind: LiveProblem['kind'],
    subject: string,
    { message, hint }: FailureWording,
  ): void => {
    const problem = { kind, subject, message, ...(hint && { hint }), sinceMs };
    notified.set(`${kind} ${subject}`, printTextsIn(problem));
  };
  for (const { kind, check, subject, message, repair, line, holdsWork } of found) {
    const failure = check === 'remotes' ? failureOf(subject) : undefined;
    if (check === 'remotes') note('remote', subject, failure ?? { message, hint: repair });
    else if (kind === 'left_out')
      note(kind, subject, { message: say`left out ${line ?? message}` });
    // The desktop of the other copy shows what that copy can't write.
    else if (holdsWork && kind !== 'unwritten_elsewhere')
      note(PROBLEM_OF_KIND[kind] ?? 'files', subject, { message, hint: repair });
  }
  if (error !== null && notified.size === 0) note('commit', '', error);
  await notifyOfProblems(context, repository, 'schedule', [...notified.values()]);
  const isTolerated = (name: string): boolean =>
    result?.remotes.some((each) => each.name === name && each.toleratedMs !== undefined) === true;
  const releaseOf = ({ kind, subject }: CopyFinding): string | null | undefined =>
    kind === 'unwritten_elsewhere'
      ? stored.failedServers?.find(({ name }) => name === subject)?.release
      : OF_RELEASE.includes(kind)
        ? repository.work.followed.release
        : null;
  return found.flatMap((each) => {
    if (each.check !== 'remotes') return { ...each, cause: releaseOf(each) ?? '' };
    const failure = failureOf(each.subject);
    const { code = '', refusal = false } = failure ?? {};
    return isTolerated(each.subject) ? [] : { ...each, cause: `${code} ${refusal}`, failure };
  });
}

/** Each release that fails in one of these ways is news. */
const OF_RELEASE: readonly FindingKind[] = ['hook_failed', 'unpublished', 'unwritten'];

/** All other findings that hold work keep received changes from the files. */
const PROBLEM_OF_KIND: Partial<Record<FindingKind, LiveProblem['kind']>> = {
  held_back: 'held_back',
  left_out: 'left_out',
  denied: 'left_out',
  needs_strong: 'left_out',
  commit_failed: 'commit',
  check_refused: 'commit',
  clock_behind: 'commit',
  right_ended: 'commit',
};
