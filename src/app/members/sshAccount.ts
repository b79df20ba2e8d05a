/**
 * A copy on an SSH server works only in the account that has its device's key. An address without a
 * user would lead a colleague to an account of their own, so an invitation names the right one.
 */
import {
  hasReason,
  joinHints,
  orNull,
  safeAndNext,
  withHint,
  type WnError,
} from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { LOGIN_REFUSED_REASON } from '../../core/retry.js';
import { readHostSettings } from '../../node/ssh/hostSettings.js';
import { isNoWnAnswer } from '../../node/ssh/remoteCommand.js';
import { byHand } from '../../node/ssh/sshFailures.js';
import { parseAddressOfKind, type SshAddress } from '../remotes/connect/address.js';
import { sshCommand } from '../remotes/connect/sshCall.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const NOTHING_CHANGED = safeAndNext('nothing was changed');

const sshAddressOf = (url: string): SshAddress | null =>
  orNull(() => parseAddressOfKind('ssh', url, '/'));

function withUser(url: string, user: string): string {
  const [scheme] = /^[a-z+]+:\/\//i.exec(url) ?? [];
  if (scheme === undefined) return `${user}@${url}`;
  return `${scheme}${encodeURIComponent(user)}@${url.slice(scheme.length)}`;
}

/** Adds the user as whom this device logs in to the address of one of its SSH remotes. */
export async function withSshAccount(
  context: Context,
  { replica: { config } }: Repository,
  url: string,
): Promise<string> {
  const address = sshAddressOf(url);
  if (address?.user !== null || !config.remotes.some((remote) => remote.url === url)) return url;
  const user = (await readHostSettings(sshCommand(context, config), address))?.get('user');
  if (user === undefined) return url;
  const named = withUser(url, user);
  return sshAddressOf(named)?.user === user ? named : url;
}

/** Says which login a colleague needs. Empty if an address works without SSH. */
export function sshLoginNotice(name: string, addresses: readonly string[]): readonly UserText[] {
  const [first = null, ...others] = addresses.map(sshAddressOf);
  if (first === null || others.includes(null)) return [];
  const account =
    first.user === null
      ? `your account at ${first.host}`
      : `the account ${first.user}@${first.host}`;
  return [`${name} needs an SSH login to ${account}; no other account there will do`];
}

/** Explains a join that was refused at the SSH address `url`, or has found no copy there. */
export function withSshAccountHint(error: WnError, url: string): WnError {
  const address = sshAddressOf(url);
  if (address === null) return error;
  const isRefused = hasReason(error, LOGIN_REFUSED_REASON);
  const hasNoCopy = 'program' in error.details && !isNoWnAnswer(error);
  if (!isRefused && !(hasNoCopy && address.user === null)) return error;
  const via = withUser(url, 'USER');
  const next =
    address.user === null
      ? say`ask the inviter for a login to the account that has the copy, and name it: ${elsewhere(wn('join', ['FILE'], { via }))}`
      : say`the copy is in the account ${address.user}, so ${byHand(address)} must work; ask the inviter to add your SSH key there`;
  // The usual hint for a missing copy would have the newcomer make one.
  return withHint(error, joinHints(isRefused ? error.wording.hint : NOTHING_CHANGED, next));
}
