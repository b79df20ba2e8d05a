/** Schedules and the service of `wn up` have no terminal, so a protected key needs a command or a file. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isDeviceKeyProtected } from '../../node/home.js';
import { withoutQuestions, type Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKey, deviceKeyFolder } from '../workspace/repository.js';
import { startVariables, userVariables, type Env } from './systemJob.js';
import { loginVariables } from './variables.js';

/** Tries the key with no other variables than a background run has. Null if it opens. */
export async function keyFailureInBackground(
  context: Context,
  location: RepositoryLocation | null,
  stored: Env = loginVariables(context.env),
): Promise<WnError | null> {
  if (!isDeviceKeyProtected(deviceKeyFolder(context, location))) return null;
  const env = { ...userVariables(context.env), ...startVariables(context.env), ...stored };
  const background = { ...withoutQuestions(context), env, unlockedKeys: new Map() };
  const key = await deviceKey(background, location).catch(rethrowIfBug);
  return key instanceof WnError ? key : null;
}

/** Call this before anything is installed. Throws `denied`, or `not_found` for a missing file. */
export async function checkKeyOpensInBackground(
  context: Context,
  location: RepositoryLocation,
): Promise<void> {
  const failure = await keyFailureInBackground(context, location);
  if (failure === null) return;
  throw new WnError(failure.code, `in the background, ${failure.message}`, {
    hint: failure.wording.hint ?? say`see: ${wn('help', ['id'])}`,
    safe: 'nothing was set up',
  });
}
