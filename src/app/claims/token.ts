/** Finds the fencing token of a command, and passes tokens on to other programs. */
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/**
 * The variables for a program that runs under a claim. WN_CLAIM repeats the token, so that it doesn't
 * apply to a WN_TOKEN that the program sets by itself.
 */
export function variablesOfClaim(ws: WorkspaceId, token: number): Record<string, string> {
  return { WN_TOKEN: String(token), WN_CLAIM: `${token}@${showId(ws)}` };
}

/**
 * The token from the flag, else from WN_TOKEN, unless WN_CLAIM says that its claim is in another
 * workspace. Undefined for none. Throws `usage`.
 */
export function tokenFromFlagOrEnv(
  context: Context,
  { replica }: Repository,
  flag: number | undefined,
): number | undefined {
  return tokenInWorkspace(context, replica.ws, flag);
}

/** Like `tokenFromFlagOrEnv`, for a caller without a copy. */
export function tokenInWorkspace(
  { env }: Context,
  ws: WorkspaceId,
  flag: number | undefined,
): number | undefined {
  const text = env['WN_TOKEN'];
  if (flag !== undefined || text === undefined || text === '') return flag;
  const [token, workspace] = env['WN_CLAIM']?.split('@') ?? [];
  if (token === text && workspace !== undefined && workspace !== showId(ws)) return undefined;
  if (/^[1-9]\d{0,15}$/.test(text)) return Number(text);
  throw new WnError('usage', `WN_TOKEN is no token: ${text}`, {
    hint: `it is the number that ${commandName('claim')} printed; unset it to go on without a claim`,
  });
}
