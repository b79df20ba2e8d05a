/**
 * With a forced command, sshd runs `wn serve --stdio` for one folder, whatever the caller has asked for.
 * The caller's own command is in `SSH_ORIGINAL_COMMAND` (sshd(8)).
 */
import { join } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import { splitWords } from '../../core/text/shellWords.js';
import { realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';
import { userHomeFolder } from '../../node/home.js';
import { OTHER_FOLDER_TEXT } from '../../node/ssh/remoteCommand.js';
import { userAccount } from '../../node/userAccount.js';
import type { Context } from '../workspace/context.js';

/** Throws `denied` if the caller has asked for another folder than `served`. */
export function checkRequestedFolder(
  { env, cwd }: Pick<Context, 'env' | 'cwd'>,
  served: string,
): void {
  const words = tryOr([], () => splitWords(env['SSH_ORIGINAL_COMMAND'] ?? ''));
  const [command, flag, asked] = words.slice(-3);
  if (command !== 'serve' || flag !== '--stdio' || asked === undefined) return;
  const [, user, rest = ''] = /^~([\w-]*)(\/.*|$)/s.exec(asked) ?? [];
  const home = tryOr(cwd, () => userHomeFolder(env));
  const real = realPathOrNull(resolveTyped(cwd, served));
  const isServed = (from: string, path: string): boolean =>
    realPathOrNull(resolveTyped(from, path)) === real;
  if (user === undefined) {
    // The forced command may have left the home folder.
    if (isServed(cwd, asked) || isServed(home, asked)) return;
  } else if (user === '' || user === userAccount()?.username) {
    if (isServed(home, `.${rest}`)) return;
  } else if (join(resolveTyped(cwd, served), '/').endsWith(join(rest, '/'))) {
    // Node.js can't look up another user's home folder, so only the rest is compared.
    return;
  }
  throw new WnError('denied', `${OTHER_FOLDER_TEXT} ${served}, not ${asked}`);
}
