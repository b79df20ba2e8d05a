/** Finds a schedule that doesn't sync any more. Its runs don't start, or fail where nobody reads it. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { orNull } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { finding, type CopyFinding } from '../findings/finding.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { timeAgoText } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { cronStartsMs } from './cronTimes.js';
import { lastRunFailure } from './failedRun.js';
import { scheduleId, type ScheduleObstacle } from './plan.js';
import { lastRunStartMs } from './runLock.js';
import { canRunsRecord } from './runRecords.js';
import {
  hasScheduler,
  readSchedules,
  scheduleAgainCommand,
  schedulerObstacle,
  type ScheduleWithCommand,
} from './schedule.js';
import { hasEverScheduled, variablesFile } from './variables.js';

/** One missed run is no trouble, and a run may start up to one interval late. */
const OVERDUE_INTERVALS = 3;

/**
 * For `wn status`, `wn sync` and the board. Asks the schedulers, but calls no remote. A stopped
 * schedule fails `wn status --check`, unless somebody has disabled or deleted its entry.
 */
export async function stoppedScheduleFindings(
  context: Context,
  here: Repository,
): Promise<readonly CopyFinding[]> {
  const schedules = hasEverScheduled(context.env) ? readSchedules(context, here.location) : [];
  if (schedules.length === 0) {
    const vanished = vanishedEntry(context, here);
    return vanished ? findingsOf(vanished, false) : findingsOf(await failedOwnRun(context, here));
  }
  const lastRunMs = await lastRunStartMs(here.replica.ports.storage);
  const findings = schedules.map(async (each) => {
    const obstacle = brokenEntry(each) ?? whyNotStarted(context, each, lastRunMs);
    if (obstacle !== null && obstacle.isAfterLogout !== true)
      return findingsOf(obstacle, each.active);
    const failed = await unlistedFailure(context, here, each.variables?.file);
    return findingsOf(failed ?? unknownEnding(context, here));
  });
  return (await Promise.all(findings)).flat();
}

function findingsOf(obstacle: ScheduleObstacle | null, holdsWork = true): readonly CopyFinding[] {
  if (obstacle === null) return [];
  const { message, repair } = obstacle;
  const line = say`${message}; to repair that: ${repair}`;
  return [{ ...finding('schedule_stopped', { message, repair, line }), holdsWork }];
}

async function unlistedFailure(
  context: Context,
  { location, replica }: Repository,
  variablesPath?: string,
): Promise<ScheduleObstacle | null> {
  const failed = await lastRunFailure(context, location, variablesPath);
  if (failed?.remote === undefined) return failed;
  // The remote's own finding says the same, until a sync at a terminal succeeds.
  const remote = (await remoteStatuses(replica)).find(({ name }) => name === failed.remote);
  return remote === undefined || remote.failure ? null : failed;
}

/** For a crontab of the user's own, whose line `wn` doesn't know. */
async function failedOwnRun(context: Context, here: Repository): Promise<ScheduleObstacle | null> {
  const failed = await unlistedFailure(context, here);
  if (failed === null) return null;
  const forget = wn('schedule', { remove: true });
  return { ...failed, repair: say`${failed.repair}; if no run will follow: ${forget}` };
}

function unknownEnding({ env }: Context, { location }: Repository): ScheduleObstacle | null {
  if (canRunsRecord(env, location)) return null;
  return {
    message: `scheduled runs can’t write to ${location.data}, not even that they have failed`,
    repair: 'make its disk writable, or free some space there',
  };
}

/** For `wn schedule --list`, which also works if the copy can't be opened. */
export async function failedRuns(context: Context): Promise<readonly ScheduleObstacle[]> {
  const location = orNull(() => findRepository(context.cwd, context.env));
  if (location === null) return [];
  const failures = await Promise.all(
    readSchedules(context, location).map(({ variables }) =>
      lastRunFailure(context, location, variables?.file),
    ),
  );
  return failures.flatMap((each) => (each ? { message: each.message, repair: each.repair } : []));
}

/** For a workspace without a schedule. `wn schedule --remove` would have deleted the variables. */
export function vanishedEntry({ env }: Context, { location }: Repository): ScheduleObstacle | null {
  if (!existsSync(variablesFile(env, scheduleId(location))) || !hasScheduler(env)) return null;
  return {
    message: 'the schedule doesn’t sync, because its entry was deleted from the scheduler',
    repair: say`run ${wn('schedule')} as you did before; if you want no schedule: ${wn('schedule', { remove: true })}`,
  };
}

export function brokenEntry(schedule: ScheduleWithCommand): ScheduleObstacle | null {
  const { using, words, folder, here, active, variables } = schedule;
  const repair = scheduleAgainCommand(schedule);
  if (!here)
    return { message: `the schedule syncs ${folder ?? 'nothing'}, not this folder`, repair };
  const program = words.slice(0, words.indexOf('-C')).slice(-2).filter(isAbsolute);
  const missing = [...program, ...(variables ? [variables.file] : [])].find(
    (path) => !existsSync(path),
  );
  if (missing !== undefined)
    return { message: `the schedule needs ${missing}, which is gone`, repair };
  if (active) return null;
  return {
    message: `${using} doesn’t run the schedule`,
    repair: say`make sure that ${using} runs, then: ${repair}`,
  };
}

/** For a schedule whose entry isn't broken. */
export function whyNotStarted(
  context: Context,
  schedule: ScheduleWithCommand,
  lastRunMs: number | null,
): ScheduleObstacle | null {
  const { using, every, variables } = schedule;
  const obstacle = schedulerObstacle(context, schedule);
  if (obstacle !== null) return obstacle;
  // `wn schedule` writes the variables, so their file has the time from which runs are due.
  const installedMs = variables ? statSync(variables.file).mtimeMs : 0;
  if (context.clock.wallMs() <= overdueMs(schedule, Math.max(lastRunMs ?? 0, installedMs)))
    return null;
  return {
    message: `${using} should sync every ${every}, but doesn’t: ${lastRunText(context, lastRunMs)}`,
    repair: say`unless this machine was asleep, make sure that ${using} runs, then: ${scheduleAgainCommand(schedule)}`,
  };
}

/** The user's own times may have pauses, as for the night or the weekend. */
function overdueMs({ every, times }: ScheduleWithCommand, sinceMs: number): number {
  if (times === undefined)
    return sinceMs + OVERDUE_INTERVALS * (orNull(() => parseDuration(every)) ?? Infinity);
  let missed = 0;
  for (const ms of cronStartsMs(times, sinceMs)) if (++missed === OVERDUE_INTERVALS) return ms;
  return Infinity;
}

export function lastRunText({ clock }: Context, lastRunMs: number | null): string {
  return lastRunMs === null ? 'no run yet' : `last run ${timeAgoText(clock.wallMs() - lastRunMs)}`;
}
