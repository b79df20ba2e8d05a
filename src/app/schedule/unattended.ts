/**
 * Runs a scheduled sync, after a random pause. Skips the run if the workspace's previous one is
 * still running.
 */
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { orNull, rethrowIfBug, tryOr, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import { randomBelow, sleep } from '../../core/retry.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import {
  findRepository,
  findRepositoryOrNull,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { resultOf, ResultWithExitCode } from '../workspace/outcome.js';
import { noteRunEnd, noteRunStart, type RunFailure } from './failedRun.js';
import { scheduleId } from './plan.js';
import { RunLock } from './runLock.js';
import { readSchedules, removalCommand, scheduleAgainCommand } from './schedule.js';
import {
  remindOfConflicts,
  showConflicts,
  showProblemsOfRun,
  type RunProblem,
} from './scheduledTrouble.js';
import { createDiskPorts, openRepositoryToHeal } from '../workspace/repository.js';
import { synchronise } from '../sync/synchronise.js';
import type { SyncResult, SynchroniseOptions } from '../sync/types.js';
import { scheduledContext } from './scheduledContext.js';

export interface ScheduledSyncOptions {
  readonly jitterMs: number;
  readonly commit: boolean;
  /**
   * Tolerates an unreachable remote if the last successful exchange was within this time. Laptops
   * are often offline. Tolerates a missing key for a storage just as long.
   */
  readonly tolerateMs: number;
  /** The file in which `wn schedule` has stored the variables for logins. */
  readonly variablesFile: string | null;
}

export interface ScheduledSyncResult extends SyncResult {
  /** The conflicts that no earlier run has reported. Absent if there are none. */
  readonly newConflicts?: number;
}

/** The result if the previous run is still running. */
export interface SkippedSyncResult {
  readonly skipped: true;
}

export interface ScheduledRun {
  /** The error is that of the only remote, or `busy` if the previous run seems to hang. */
  readonly ending:
    | ScheduledSyncResult
    | SkippedSyncResult
    | ResultWithExitCode<ScheduledSyncResult>
    | WnError;
  /** Null if the run didn't get as far as the list of findings. */
  readonly problems: readonly RunProblem[] | null;
  readonly hasNewConflicts?: boolean;
}

export async function runScheduledSync(
  context: Context,
  options: ScheduledSyncOptions,
): Promise<ScheduledRun> {
  const lock = new RunLock();
  try {
    const ended = await runUnlessRunning(context, options, lock).catch(rethrowIfBug);
    const run = ended instanceof WnError ? { ending: ended, problems: null } : ended;
    const location = scheduledLocation(context, options.variablesFile);
    if (location !== null && !('skipped' in run.ending))
      await noteRunEnd(context, location, failureOf(run));
    return run;
  } finally {
    lock.release();
  }
}

/**
 * Null if the run has worked, or if `wn status --check` fails for the same trouble anyway, as for a
 * remote that is out of reach. Such trouble ends with its cause, and not only with the next run.
 */
function failureOf({ ending, problems }: ScheduledRun): RunFailure | null {
  if (!(ending instanceof WnError || ending instanceof ResultWithExitCode)) return null;
  for (const { subject: remote, failure } of problems ?? [])
    if (failure && !failure.outOfReach)
      return { message: failure.message, hint: failure.hint, remote };
  if (ending.code === 'interrupted') return null;
  const mayBeListed = ending.code === 'unreachable' || ending.result !== undefined;
  if (mayBeListed && problems?.some(({ holdsWork }) => holdsWork)) return null;
  if (ending instanceof WnError) return { message: ending.message, hint: ending.hint };
  return { message: printText(ending.message ?? `exit code ${ending.exit}`) };
}

async function runUnlessRunning(
  given: Context,
  { jitterMs, commit, tolerateMs, variablesFile }: ScheduledSyncOptions,
  lock: RunLock,
): Promise<ScheduledRun> {
  const context = scheduledContext(given, variablesFile);
  checkScheduledFolder(context, variablesFile);
  const location = findRepository(context.cwd, context.env);
  const waitMs = randomBelow(context.rng, jitterMs);
  if (!(await lock.take(createDiskPorts(context, location), context.clock.wallMs() + waitMs)))
    return { ending: { skipped: true }, problems: null };
  const { signal } = context.interruption;
  if (waitMs > 0) await sleep(context.clock, waitMs, signal);
  if (signal.aborted) throw interruptedError();
  await noteRunStart(given, location);
  const options: SynchroniseOptions = {
    mode: 'sync',
    remotes: null,
    lan: false,
    commit: commit ? { message: null } : null,
    isScheduled: true,
    failOnConflict: false,
    tolerateMs,
    reportsConflicts: true,
  };
  return syncAndShowTrouble(withoutQuestions(context), options);
}

async function syncAndShowTrouble(
  context: Context,
  options: SynchroniseOptions,
): Promise<ScheduledRun> {
  const repository = await openRepositoryToHeal(context);
  const earlier = await showConflicts(context, repository);
  const ending = await synchronise(context, options).catch(rethrowIfBug);
  const newConflicts = earlier + (await showConflicts(context, repository));
  const result = resultOf(ending);
  const synced = result instanceof WnError ? (result.result as SyncResult | undefined) : result;
  await remindOfConflicts(context, repository, synced?.conflicted).catch(rethrowIfBug);
  const found = await showProblemsOfRun(context, repository, result).catch(rethrowIfBug);
  const problems = found instanceof WnError ? null : found;
  const hasNewConflicts = newConflicts > 0;
  if (ending instanceof WnError || ending instanceof ResultWithExitCode || !hasNewConflicts)
    return { ending, problems, hasNewConflicts };
  return { ending: { ...ending, newConflicts }, problems, hasNewConflicts };
}

/**
 * Explains a schedule whose workspace was renamed, moved or deleted. Only the user knows which.
 * Throws unless a run has its workspace. A run with `variablesFile` comes from `wn schedule`, so it
 * must not sync a workspace further up in place of its own.
 */
function checkScheduledFolder(context: Context, variablesFile: string | null): void {
  const { cwd } = context;
  const exists = existsSync(cwd);
  if (exists && variablesFile === null) return;
  if (scheduledLocation(context, variablesFile) !== null) return;
  const moved = variablesFile && renamedHint(context, basename(variablesFile, '.json'));
  const again =
    moved || say`if you have moved it, run ${elsewhere(wn('schedule'))} at its new place`;
  throw new WnError(
    exists ? 'no_repository' : 'usage',
    `the schedule can’t sync ${cwd}, because ${exists ? 'it is no workspace any more' : 'that folder is gone'}`,
    {
      hint: say`no file was deleted on other devices; ${again}; to stop the schedule: ${removalCommand(cwd)}`,
    },
  );
}

/** The workspace of a run. Null if it is gone. */
export function scheduledLocation(
  { cwd, env }: Context,
  variablesFile: string | null,
): RepositoryLocation | null {
  const find =
    variablesFile === null || env['WN_DIR'] ? findRepositoryOrNull : repositoryLocationAt;
  return existsSync(cwd) ? orNull(() => find(cwd, env)) : null;
}

/** Looks beside the old folder. The id of a schedule stays the same when its folder is renamed. */
function renamedHint(context: Context, id: string): UserText | null {
  const parent = dirname(context.cwd);
  for (const name of tryOr([], () => readdirSync(parent))) {
    const location = tryOr(null, () => repositoryLocationAt(join(parent, name)));
    if (location === null || tryOr('', () => scheduleId(location)) !== id) continue;
    const [schedule] = readSchedules(context, location, [id]);
    const { root } = location;
    const there = schedule ? scheduleAgainCommand(schedule, root) : wn('schedule', { C: root });
    return say`it was renamed to ${name}; to sync it there: ${there}`;
  }
  return null;
}
