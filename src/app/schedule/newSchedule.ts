/** Finds out whether a new schedule will sync, also after a logout, while its user is still there. */
import { wn } from '../../core/hints/commandLine.js';
import { repairOf } from '../findings/finding.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { openCurrentRepository, type Repository } from '../workspace/repository.js';
import type { ScheduleObstacle } from './plan.js';
import {
  readSchedules,
  scheduleAgainCommand,
  schedulerObstacle,
  startOfSchedule,
  type ScheduleWithCommand,
} from './schedule.js';
import { isGoneAfterLogout, wnProgram } from './systemJob.js';
import { setUpUnattendedLogins } from './unattendedLogins.js';
import { variablesFile } from './variables.js';

/** At a terminal, may first ask to install a key. */
export async function checkNewSchedule(context: Context): Promise<readonly ScheduleObstacle[]> {
  let here: Repository;
  try {
    here = await openCurrentRepository(context);
  } catch (thrown) {
    const error = rethrowIfBug(thrown);
    const message = `scheduled runs can’t open this copy: ${error.message}`;
    return [{ message, repair: repairOf(error, wn('doctor')) }];
  }
  const [schedule] = readSchedules(context, here.location);
  if (schedule === undefined) return [];
  const logins = await setUpUnattendedLogins(context, here, {
    ...startOfSchedule(context, schedule),
    variablesFile: variablesFile(context.env, schedule.id),
    // launchd and Windows run a schedule only during a login, and so with that login's agent.
    outlivesLogin: ['cron', 'systemd'].includes(schedule.using),
    again: scheduleAgainCommand(schedule),
    wording: {
      owner: 'the schedule',
      runs: 'scheduled runs',
      failsAt: 'scheduled runs can’t log in at',
    },
  });
  return [
    schedulerObstacle(context, schedule),
    temporaryProgram(context, schedule),
    ...logins,
  ].filter((obstacle) => obstacle !== null);
}

/** No obstacle, because others may sync with this copy, and a schedule may be meant only to commit. */
export async function hasNoRemote(context: Context): Promise<boolean> {
  try {
    return (await openCurrentRepository(context)).replica.config.remotes.length === 0;
  } catch (error) {
    // `checkNewSchedule` reports that.
    rethrowIfBug(error);
    return false;
  }
}

function temporaryProgram(
  { env }: Context,
  schedule: ScheduleWithCommand,
): ScheduleObstacle | null {
  const path = wnProgram(env).find((each) => isGoneAfterLogout(each, env));
  if (path === undefined) return null;
  return {
    message: `scheduled runs need ${path}, which the system removes when you log out`,
    repair: say`install it in a folder that stays, then: ${scheduleAgainCommand(schedule)}`,
    isAfterLogout: true,
  };
}
