/** The context of a scheduled run, of its hook, and of the probe that tries its logins. */
import { basename } from 'node:path';
import { orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import type { Context } from '../workspace/context.js';
import { CRON_SCHEDULER } from './crontab.js';
import {
  areVariablesLost,
  readVariables,
  withoutEndedAgent,
  withStoredEnvironment,
} from './variables.js';

/**
 * Throws `invalid`: without its variables, a run might log in as somebody else. If they are lost with
 * the home, the run goes on as `wn sync` would, and `reportOfRun` says so.
 */
export function scheduledContext(given: Context, file: string | null): Context {
  if (file === null || areVariablesLost(given, file)) return given;
  const path = resolveTyped(given.cwd, file);
  const stored = readVariables(path);
  if (stored === null) {
    throw new WnError('invalid', `the schedule’s variables can’t be read from ${file}`, {
      safe: 'nothing was synced',
      hint: say`to store them again, run ${wn('schedule')} as you did before`,
    });
  }
  const context = withStoredEnvironment(given, path);
  // This process has no other workspace, so helper programs such as Git may inherit all variables.
  Object.assign(process.env, withoutEndedAgent(stored));
  const isOther = context.umask !== undefined && context.umask !== process.umask();
  return isOther && hasUmaskInCronLine(context, file) ? { ...context, umask: undefined } : context;
}

/** A `umask` that the user has put into the crontab's line stays in force. */
function hasUmaskInCronLine({ env }: Context, file: string): boolean {
  const entry = orNull(() => CRON_SCHEDULER.entry(env, basename(file, '.json')));
  return entry?.edited?.some((line) => /^[^#]*\bumask\s/.test(line)) === true;
}
