/** Gives a scheduled run the umask of `wn schedule`, so that files arrive as in a typed sync. */
import { basename } from 'node:path';
import { orNull } from '../../core/errors.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';
import type { Context } from '../workspace/context.js';
import { CRON_SCHEDULER } from './crontab.js';
import { readUmask } from './variables.js';

/** A `umask` that the user has put into the crontab's line stays in force. */
export function applyStoredUmask({ cwd, env }: Context, variablesFile: string): void {
  const umask = readUmask(resolveTyped(cwd, variablesFile));
  if (umask === null || umask === process.umask()) return;
  const entry = orNull(() => CRON_SCHEDULER.entry(env, basename(variablesFile, '.json')));
  if (!entry?.edited?.some((line) => /^[^#]*\bumask\s/.test(line))) process.umask(umask);
}
