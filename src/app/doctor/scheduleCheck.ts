/** The check of `wn doctor` for the schedule: does its scheduler start it, and can a run log in? */
import { wn } from '../../core/hints/commandLine.js';
import { SSH_LOGIN_MS } from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import type { RemoteProbe } from '../remotes/probe.js';
import type { ScheduleObstacle } from '../schedule/plan.js';
import { isLoginFailure, probeUnattended } from '../schedule/probe.js';
import {
  readSchedules,
  scheduleAgainCommand,
  startOfSchedule,
  type ScheduleWithCommand,
} from '../schedule/schedule.js';
import {
  brokenEntry,
  lastRunText,
  vanishedEntry,
  whyNotStarted,
} from '../schedule/stoppedSchedule.js';
import { keyFailureInBackground } from '../schedule/unattendedLogins.js';
import { readVariables, withoutEndedAgent } from '../schedule/variables.js';
import { checkNoRunHangs, lastRunStartMs } from '../schedule/runLock.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { ok, orOk, problem, warning, type Finding } from './finding.js';
import { coveredRemotes, workingRemote } from '../remotes/exchangeVerdict.js';
import { WnError } from '../../core/errors.js';

/** `probes` has what the remotes have answered to this terminal. */
export async function checkSchedule(
  context: Context,
  here: Repository,
  probes: readonly RemoteProbe[],
  timeoutMs: number,
): Promise<readonly Finding[]> {
  const { storage, clock } = here.replica.ports;
  const schedules = readSchedules(context, here.location);
  if (schedules.length === 0) {
    const vanished = vanishedEntry(context, here);
    return [vanished === null ? ok('none') : warning(vanished.message, vanished.repair)];
  }
  await checkNoRunHangs(storage, clock);
  const lastRunMs = await lastRunStartMs(storage);
  const last = lastRunText(context, lastRunMs);
  const check = async (schedule: ScheduleWithCommand): Promise<readonly Finding[]> => {
    const broken = brokenEntry(schedule);
    if (broken !== null) return findingsOf(broken);
    const starts = findingsOf(whyNotStarted(context, schedule, lastRunMs));
    const stored = schedule.variables && readVariables(schedule.variables.file);
    // The check of the key reports that, and every login would fail for it.
    if (stored && (await keyFailureInBackground(context, here.location, withoutEndedAgent(stored))))
      return starts;
    const runs = await checkRuns(context, here, schedule, probes, timeoutMs);
    return orOk([...runs, ...starts], `every ${schedule.every} by ${schedule.using}; ${last}`);
  };
  return (await Promise.all(schedules.map(check))).flat();
}

function findingsOf(obstacle: ScheduleObstacle | null): readonly Finding[] {
  if (obstacle === null) return [];
  return [(obstacle.isAfterLogout ? warning : problem)(obstacle.message, obstacle.repair)];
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
  const probe = await probeUnattended(context, startOfSchedule(context, schedule), {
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
    case 'rewritten':
      return [
        warning(
          'the schedule’s command was changed by hand, so its logins weren’t tried',
          say`to replace the command: ${wn('schedule', { remove: true })} && ${again}`,
        ),
      ];
    case 'tried': {
      const working = remotes.filter((name) => !probe.failed.some((each) => each.name === name));
      return probe.failed.map(({ name, message, isLogin }) => {
        const worksHere = probes.some((each) => each.name === name && each.error === null);
        const is = isLogin && worksHere ? 'refused' : 'away';
        const state = { is, error: new WnError('failed', message) } as const;
        const states = [{ name, state, wasEverReached: true }, ...working.map(workingRemote)];
        const isCovered = coveredRemotes(states, replica.config).has(name);
        return (isCovered ? warning : problem)(
          `scheduled runs can’t ${isLogin ? 'log in at' : 'reach'} ${name}${worksHere ? `: ${message}` : ' either'}`,
          worksHere ? again : say`repair ${name} for this terminal, then: ${again}`,
        );
      });
    }
  }
}
