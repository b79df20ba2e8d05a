/** Finds a schedule that doesn't sync any more. Its runs don't start, or fail where nobody reads it. */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { orNull } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { finding, type CopyFinding } from '../findings/finding.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { timeAgoText } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import type { Repository } from '../workspace/repository.js';
import { lastRunFailure } from './failedRun.js';
import { scheduleId, type ScheduleObstacle } from './plan.js';
import {
  hasScheduler,
  readSchedules,
  scheduleAgainCommand,
  schedulerObstacle,
  type ScheduleWithCommand,
} from './schedule.js';
import { lastRunStartMs } from './unattended.js';
import { hasEverScheduled, variablesFile } from './variables.js';

/** One missed run is no trouble, and a run may start up to one interval late. */
const OVERDUE_INTERVALS = 3;

/** For `wn status`, `wn sync` and the board. Asks the schedulers, but calls no remote. */
export async function stoppedScheduleFindings(
  context: Context,
  here: Repository,
): Promise<readonly CopyFinding[]> {
  if (!hasEverScheduled(context.env)) return [];
  const schedules = readSchedules(context, here.location);
  const lastRunMs = await lastRunStartMs(here.replica.ports.storage);
  const whyStopped = async (each: ScheduleWithCommand): Promise<ScheduleObstacle | null> => {
    const obstacle = brokenEntry(each) ?? whyNotStarted(context, each, lastRunMs);
    if (obstacle !== null && obstacle.isAfterLogout !== true) return obstacle;
    const failed = await lastRunFailure(context, each);
    if (failed?.remote === undefined) return failed;
    // The remote's own finding says the same, until a sync at a terminal succeeds.
    const remote = (await remoteStatuses(here.replica)).find(({ name }) => name === failed.remote);
    return remote === undefined || remote.failure ? null : failed;
  };
  const obstacles =
    schedules.length === 0
      ? [vanishedEntry(context, here)]
      : await Promise.all(schedules.map(whyStopped));
  return obstacles.flatMap((obstacle) => {
    if (obstacle === null) return [];
    const { message, repair } = obstacle;
    const line = say`${message}; to repair that: ${repair}`;
    return finding('schedule_stopped', { message, repair, line });
  });
}

/** For `wn schedule --list`, which also works if the copy can't be opened. */
export async function failedRuns(context: Context): Promise<readonly ScheduleObstacle[]> {
  const location = orNull(() => findRepository(context.cwd, context.env));
  const schedules = location === null ? [] : readSchedules(context, location);
  const failures = await Promise.all(schedules.map((each) => lastRunFailure(context, each)));
  return failures.flatMap((each) => (each ? { message: each.message, repair: each.repair } : []));
}

/** For a workspace without a schedule. `wn schedule --remove` would have deleted the variables. */
export function vanishedEntry({ env }: Context, { location }: Repository): ScheduleObstacle | null {
  if (!existsSync(variablesFile(env, scheduleId(location))) || !hasScheduler(env)) return null;
  return {
    message: 'the schedule doesn’t sync, because its entry was deleted from the scheduler',
    repair: 'run wn schedule as you did before; if you want no schedule: wn schedule --remove',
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
  const idleMs = context.clock.wallMs() - Math.max(lastRunMs ?? 0, installedMs);
  if (idleMs <= OVERDUE_INTERVALS * (orNull(() => parseDuration(every)) ?? Infinity)) return null;
  return {
    message: `${using} should sync every ${every}, but doesn’t: ${lastRunText(context, lastRunMs)}`,
    repair: say`unless this machine was asleep, make sure that ${using} runs, then: ${scheduleAgainCommand(schedule)}`,
  };
}

export function lastRunText({ clock }: Context, lastRunMs: number | null): string {
  return lastRunMs === null ? 'no run yet' : `last run ${timeAgoText(clock.wallMs() - lastRunMs)}`;
}
