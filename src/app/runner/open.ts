/** Opens a workspace for one command with `--ticket`. */
import { WnError } from '../../core/errors.js';
import type { Context } from '../workspace/context.js';
import type { RunnerAccess } from './access.js';
import type { Runner } from './identity.js';
import { TemporaryCopy } from './temporaryCopy.js';

/** Runs `work`, and closes the access afterwards. */
export async function withRunnerAccess<T>(
  context: Context,
  runner: Runner,
  work: (access: RunnerAccess) => Promise<T>,
): Promise<T> {
  const access = await openRunnerAccess(context, runner);
  try {
    return await work(access);
  } catch (error) {
    throw error instanceof WnError ? wordedForRunner(error) : error;
  } finally {
    await access.close();
  }
}

function openRunnerAccess(context: Context, runner: Runner): Promise<RunnerAccess> {
  return TemporaryCopy.open(context, runner);
}

/** Replaces advice that holds only for a device with one copy of its own. */
function wordedForRunner(error: WnError): WnError {
  const { code, message, details, result } = error;
  const reworded = (text: string, hint: string): WnError =>
    new WnError(code, text, { hint, details, result, cause: error });
  if (code === 'unknown_outcome') {
    const next = 'running the command again is safe, but may skip a number, or meet its own claim';
    return reworded(message, `the group may have accepted it or not; ${next}`);
  }
  if (details['reason'] !== 'claimed') return error;
  // Other jobs are the same device.
  const text = message.replace(
    'this device has claimed it already',
    'somebody else has claimed it',
  );
  return reworded(text, 'to wait for it, add --wait 10m');
}
