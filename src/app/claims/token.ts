/** Finds the fencing token of a command. */
import { WnError } from '../../core/errors.js';
import type { Context } from '../workspace/context.js';

/** The token from the flag, else from WN_TOKEN. Undefined for none. Throws `usage`. */
export function tokenFromFlagOrEnv({ env }: Context, flag: number | undefined): number | undefined {
  const text = env['WN_TOKEN'];
  if (flag !== undefined || text === undefined || text === '') return flag;
  if (/^[1-9]\d{0,15}$/.test(text)) return Number(text);
  throw new WnError('usage', `WN_TOKEN is no token: ${text}`, {
    hint: 'it is the number that wn claim printed; unset it to go on without a claim',
  });
}
