/**
 * Runs a scheduled sync, after a random pause. Skips the run if the workspace's previous one is
 * still running. A lock detects that, and the system releases it if its process dies.
 */
import { utf8 } from '../../core/bytes.js';
import { WnError, orNull, rethrowIfBug } from '../../core/errors.js';
import { SCHEDULE_RUN_OVERDUE_MS } from '../../core/limits.js';
import type { Clock, Storage } from '../../core/ports.js';
import { randomBelow, sleep } from '../../core/retry.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import { findRepository } from '../workspace/location.js';
import { resultOf, ResultWithExitCode } from '../workspace/outcome.js';
import { noteRunEnd, noteRunStart, type RunFailure } from './failedRun.js';
import { scheduleId } from './plan.js';
import { checkScheduledFolder } from './goneFolder.js';
import { remindOfConflicts } from './remindOfConflicts.js';
import { showConflicts, showProblemsOfRun, type RunProblem } from './scheduledTrouble.js';
import { createDiskPorts, openRepositoryToHeal } from '../workspace/repository.js';
import { timeAgoText } from '../results/counted.js';
import { synchronise } from '../sync/synchronise.js';
import type { SyncResult, SynchroniseOptions } from '../sync/types.js';
import { withStoredVariables } from './variables.js';

const LOCK_PATH = 'schedule.lock';
/** The file with the start time of the run that holds the lock. */
const BEGUN_PATH = 'schedule.begun';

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
  const ended = await runUnlessRunning(context, options).catch(rethrowIfBug);
  const run = ended instanceof WnError ? { ending: ended, problems: null } : ended;
  const location = orNull(() => findRepository(context.cwd, context.env));
  if (location !== null && !('skipped' in run.ending))
    await noteRunEnd(context, scheduleId(location), failureOf(run));
  return run;
}

/**
 * Null if the run has worked, or if its trouble isn't the schedule's: a remote is out of reach, or
 * `wn status` finds the same in the files.
 */
function failureOf({ ending, problems }: ScheduledRun): RunFailure | null {
  if (!(ending instanceof WnError || ending instanceof ResultWithExitCode)) return null;
  for (const { subject: remote, failure } of problems ?? [])
    if (failure && !failure.outOfReach)
      return { message: failure.message, hint: failure.hint, remote };
  if (!(ending instanceof WnError) || ending.code === 'interrupted') return null;
  const isListed = ending.code === 'unreachable' || ending.result !== undefined;
  return isListed && problems?.length ? null : { message: ending.message, hint: ending.hint };
}

async function runUnlessRunning(
  given: Context,
  { jitterMs, commit, tolerateMs, variablesFile }: ScheduledSyncOptions,
): Promise<ScheduledRun> {
  const context = variablesFile === null ? given : withStoredVariables(given, variablesFile);
  checkScheduledFolder(context, variablesFile);
  const location = findRepository(context.cwd, context.env);
  const { storage } = createDiskPorts(context, location);
  const release = await lockUnlessRunning(storage, context.clock);
  if (release === null) return { ending: { skipped: true }, problems: null };
  try {
    const waitMs = randomBelow(context.rng, jitterMs);
    await storage.replace(BEGUN_PATH, utf8(`${context.clock.wallMs() + waitMs}\n`), false);
    const { signal } = context.interruption;
    if (waitMs > 0) await sleep(context.clock, waitMs, signal);
    if (signal.aborted) throw interruptedError();
    await noteRunStart(given, scheduleId(location));
    const options: SynchroniseOptions = {
      mode: 'sync',
      remotes: null,
      lan: false,
      commit: commit ? { message: null, isScheduled: true } : null,
      isScheduled: true,
      failOnConflict: false,
      retryMs: 0,
      tolerateMs,
      backOffAfterRefusedLogin: true,
      skipsConflictsFile: true,
      reportsConflicts: true,
    };
    return await syncAndShowTrouble(withoutQuestions(context), options);
  } finally {
    release();
  }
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
 * Null if the previous run is still running. Throws `busy` if that takes too long. Otherwise a
 * hanging run would silently prevent all later ones.
 */
async function lockUnlessRunning(storage: Storage, clock: Clock): ReturnType<Storage['lock']> {
  const release = await storage.lock(LOCK_PATH);
  if (release !== null) return release;
  const workedMs = clock.wallMs() - ((await lastRunStartMs(storage)) ?? Infinity);
  if (!(workedMs > SCHEDULE_RUN_OVERDUE_MS)) return null;
  throw new WnError('busy', `the run that started ${timeAgoText(workedMs)} is still running`, {
    hint: "nothing was done; if it hangs, end its process; to find it: pgrep -af 'schedule run'",
  });
}

/** Null if no scheduled sync has run yet. */
export async function lastRunStartMs(storage: Storage): Promise<number | null> {
  const begun = await storage.read(BEGUN_PATH);
  return begun && Number(Buffer.from(begun).toString());
}

/** Throws `busy` if a run hangs. */
export async function checkNoRunHangs(storage: Storage, clock: Clock): Promise<void> {
  const release = await lockUnlessRunning(storage, clock);
  release?.();
}
