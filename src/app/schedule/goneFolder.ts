/** Explains a schedule whose workspace was renamed, moved or deleted. Only the user knows which. */
import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { orNull, tryOr, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Context } from '../workspace/context.js';
import {
  findRepositoryOrNull,
  repositoryLocationAt,
  type RepositoryLocation,
} from '../workspace/location.js';
import { scheduleId } from './plan.js';
import { readSchedules, removalCommand, scheduleAgainCommand } from './schedule.js';

/**
 * Throws unless a run has its workspace. A run with `variablesFile` comes from `wn schedule`, so it
 * must not sync a workspace further up in place of its own.
 */
export function checkScheduledFolder(context: Context, variablesFile: string | null): void {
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
