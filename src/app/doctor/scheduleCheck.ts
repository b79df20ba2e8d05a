/** The check of `wn doctor` for the schedule: does its scheduler start it, and can a run log in? */
import { existsSync, statSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { orNull } from '../../core/errors.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { coveringRemote } from '../remotes/failover.js';
import type { RemoteProbe } from '../remotes/probe.js';
import { timeAgoText } from '../results/counted.js';
import { isLoginFailure, probeSchedule } from '../schedule/probe.js';
import {
  readSchedules,
  scheduleAgainCommand,
  schedulerObstacle,
  type ScheduleWithCommand,
} from '../schedule/schedule.js';
import { checkNoRunHangs, lastRunStartMs } from '../schedule/unattended.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ok, orOk, problem, warning, type Finding } from './finding.js';

/** One missed run is no trouble, and a run may start up to one interval late. */
const OVERDUE_INTERVALS = 3;

/** `probes` has what the remotes have answered to this terminal. */
export async function checkSchedule(
  context: Context,
  here: Repository,
  probes: readonly RemoteProbe[],
  timeoutMs: number,
): Promise<readonly Finding[]> {
  const { storage, clock } = here.replica.ports;
  const schedules = readSchedules(context, here.location);
  if (schedules.length === 0) return [ok('none')];
  await checkNoRunHangs(storage, clock);
  const lastRunMs = await lastRunStartMs(storage);
  const last =
    lastRunMs === null ? 'no run yet' : `last run ${timeAgoText(clock.wallMs() - lastRunMs)}`;
  const check = async (schedule: ScheduleWithCommand): Promise<readonly Finding[]> => {
    const broken = brokenEntry(schedule);
    if (broken !== null) return [broken];
    const runs = await checkRuns(context, here, schedule, probes, timeoutMs);
    const starts = checkStarts(context, schedule, lastRunMs, last);
    return orOk([...runs, ...starts], `every ${schedule.every} by ${schedule.using}; ${last}`);
  };
  return (await Promise.all(schedules.map(check))).flat();
}

function brokenEntry(schedule: ScheduleWithCommand): Finding | null {
  const { using, words, folder, here, active, variables } = schedule;
  const again = scheduleAgainCommand(schedule);
  if (!here) return problem(`the schedule syncs ${folder ?? 'nothing'}, not this folder`, again);
  const program = words.slice(0, words.indexOf('-C')).slice(-2).filter(isAbsolute);
  const missing = [...program, ...(variables ? [variables.file] : [])].find(
    (path) => !existsSync(path),
  );
  if (missing !== undefined) return problem(`the schedule needs ${missing}, which is gone`, again);
  return active
    ? null
    : problem(`${using} doesn’t run the schedule`, `make sure that ${using} runs, then: ${again}`);
}

function checkStarts(
  context: Context,
  schedule: ScheduleWithCommand,
  lastRunMs: number | null,
  last: string,
): readonly Finding[] {
  const { using, every, variables } = schedule;
  const obstacle = schedulerObstacle(context, schedule);
  if (obstacle !== null)
    return [(obstacle.isAfterLogout ? warning : problem)(obstacle.message, obstacle.repair)];
  // `wn schedule` writes the variables, so their file has the time from which runs are due.
  const installedMs = variables ? statSync(variables.file).mtimeMs : 0;
  const idleMs = context.clock.wallMs() - Math.max(lastRunMs ?? 0, installedMs);
  if (idleMs <= OVERDUE_INTERVALS * (orNull(() => parseDuration(every)) ?? Infinity)) return [];
  return [
    problem(
      `${using} should sync every ${every}, but doesn’t: ${last}`,
      `unless this machine was asleep, make sure that ${using} runs, then: ${scheduleAgainCommand(schedule)}`,
    ),
  ];
}

/** Skips the remotes that are away for this terminal too, since they have their own finding. */
async function checkRuns(
  context: Context,
  { replica }: Repository,
  schedule: ScheduleWithCommand,
  probes: readonly RemoteProbe[],
  timeoutMs: number,
): Promise<readonly Finding[]> {
  const remotes = probes.flatMap(({ name, error }) =>
    !error || isLoginFailure(error) ? name : [],
  );
  if (remotes.length === 0) return [];
  const limitMs = timeoutMs + SSH_LOGIN_MS;
  const probe = await probeSchedule(context, schedule, {
    remotes,
    withoutAgent: false,
    timeoutMs,
    limitMs,
  });
  const again = scheduleAgainCommand(schedule);
  switch (probe.kind) {
    case 'broken':
      return [problem(`scheduled runs can’t start: ${probe.message}`, again)];
    case 'late':
      return [problem('the remotes don’t answer a scheduled run in time', again)];
    case 'older':
      return [
        warning(`the schedule runs an older wn, ${probe.path}, so its logins weren’t tried`, again),
      ];
    case 'rewritten':
      return [
        warning(
          'the schedule’s command was changed by hand, so its logins weren’t tried',
          `to replace the command: ${again}`,
        ),
      ];
    case 'tried': {
      const working = remotes.filter((name) => !probe.failed.some((each) => each.name === name));
      return probe.failed.map(({ name, message, isLogin }) => {
        const worksHere = probes.some((each) => each.name === name && each.error === null);
        const failed = { name, wasEverReached: true, isRefusal: isLogin && worksHere };
        const isCovered = coveringRemote(replica.config, failed, working) !== undefined;
        return (isCovered ? warning : problem)(
          `scheduled runs can’t ${isLogin ? 'log in at' : 'reach'} ${name}${worksHere ? `: ${message}` : ' either'}`,
          worksHere ? again : `repair ${name} for this terminal, then: ${again}`,
        );
      });
    }
  }
}
