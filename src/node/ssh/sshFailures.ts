/**
 * Classes each failure of the system's `ssh`, once for all commands. `details.reason` tells callers
 * whether a person must act, and `details.brokenLogin` that another attempt may work at once.
 */
import { WnError } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { DEAD_LOGIN_REASON, LOGIN_REFUSED_REASON } from '../../core/retry.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { say, type UserText } from '../../core/phrase.js';
import { judgeLastMessage } from './lastMessage.js';
import { stderrSuffix } from './remoteCommand.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';

/** Exit status of ssh(1) for its own failures, whatever the program there exits with. */
export const SSH_FAILURE_EXIT_CODE = 255;

/** All that `ssh` prints if a server takes the connection and drops it, as past `MaxStartups`. */
const DROPPED =
  /^(kex_exchange_identification|ssh_exchange_identification|Connection (closed|reset) by)/;

/** A line with which `ssh` ends a failed login. The error quotes it. */
export function isLastWordOfSsh(line: string): boolean {
  return (
    DROPPED.test(line) || /^ssh: |Permission denied \(|^Host key verification failed/.test(line)
  );
}

/** The line that a user types to log in there. */
export function byHand({ user, host, port }: SshTarget, program = 'ssh'): UserText {
  const portOption = port === null ? '' : `${program === 'sftp' ? '-P' : '-p'} ${port} `;
  return shell`${program} ${portOption}${user === null ? '' : `${user}@`}${host}`;
}

interface FailedAttempt extends Pick<SystemSshSettings, 'setting'> {
  readonly couldAsk?: boolean;
  /** True if the program over there had begun. */
  readonly hasAnswered?: boolean;
}

/** Creates the error for a failure of `ssh` itself, with a reason and hint from its `stderr`. */
export function sshFailedError(
  target: SshTarget,
  stderr: string,
  { setting, couldAsk = false, hasAnswered = false }: FailedAttempt = {},
): WnError {
  const { host } = target;
  const { reason, before } = judgeLastMessage(stderr);
  const isBusy = !hasAnswered && stderr.split(/\r?\n/).every((line) => DROPPED.test(line));
  const details = { host, stderr, ...(reason && { reason }), ...(isBusy && { brokenLogin: true }) };
  if (/subsystem request failed/.test(stderr)) {
    return new WnError('unreachable', `${host} takes the login, but offers no SFTP`, {
      safe: 'nothing was exchanged',
      hint: 'its sshd_config needs the line: Subsystem sftp internal-sftp',
      details,
    });
  }
  const unasked =
    reason === LOGIN_REFUSED_REASON && !couldAsk
      ? say`nobody could be asked for a passphrase or password; if the login needs one, load a key with ssh-add (without an agent, first: ${shell`eval $(ssh-agent)`}); for background syncs, then repeat ${wn('up')} or ${wn('schedule')}; `
      : '';
  const command = setting === undefined ? '' : `, with the command in ${setting}`;
  return new WnError('unreachable', `ssh can’t reach ${host}${stderrSuffix(stderr)}`, {
    safe: 'nothing was exchanged',
    hint:
      reason === 'host_key'
        ? hostKeyHint(target, before)
        : say`${unasked}try by hand${command}: ${byHand(target)}`,
    details,
  });
}

export function unansweredPromptError(target: SshTarget): WnError {
  const message = `ssh has asked for something to reach ${target.host}, and nobody has answered`;
  return new WnError('unreachable', message, {
    safe: 'nothing was exchanged',
    hint: say`load the key into an agent (ssh-add), or try by hand: ${byHand(target)}`,
    details: { host: target.host, reason: LOGIN_REFUSED_REASON },
  });
}

/** For a host that hasn't sent a byte. `stderr` may say what its login waits for. */
export function silentHostError(target: SshTarget, stderr: string): WnError {
  const { host } = target;
  return new WnError('unreachable', `${host} gives no answer in time${stderrSuffix(stderr)}`, {
    safe: 'nothing was exchanged',
    hint: say`try by hand: ${byHand(target)}`,
    details: { host, stderr, reason: 'no_answer' },
  });
}

/** Without `isReplaced`, the user's own options keep wn from logging in beside the dead login. */
export function deadLoginError(target: SshTarget, socket: string, isReplaced: boolean): WnError {
  const { host } = target;
  const end = byHand(target, `ssh -O exit -S ${shellQuoteIfNeeded(socket)}`);
  return new WnError('unreachable', `the shared SSH login at ${host} no longer answers`, {
    safe: 'nothing was exchanged',
    hint: say`end that login, and run the command again: ${end}`,
    details: isReplaced
      ? { host, reason: DEAD_LOGIN_REASON, brokenLogin: true }
      : { host, reason: 'no_answer' },
  });
}

export function cannotRunSshError(
  program: string,
  cause: NodeJS.ErrnoException,
  setting = 'WN_SSH_COMMAND or core.sshCommand',
): WnError {
  return new WnError('unreachable', `${program} can’t be run (${cause.code ?? 'failed'})`, {
    hint: `correct ${setting}`,
    cause,
  });
}

/** Returns the hint for a rejected host key: remove a changed key, or verify a new host by hand. */
function hostKeyHint(target: SshTarget, why: string): UserText {
  // `ssh` names the host as `known_hosts` has it, which an alias or a port changes.
  const known =
    /Host key for (\S+) has changed/.exec(why)?.[1] ??
    / host key for (\S+) was revoked/.exec(why)?.[1] ??
    target.host;
  return / has changed and you | was revoked and you | revoked by file /.test(why)
    ? say`if the host’s key was changed by its owner, remove the old one: ${shell`ssh-keygen -R ${shellQuoteIfNeeded(known)}`}`
    : say`this host is new here: connect once by hand, and compare the fingerprint that it shows: ${byHand(target)}`;
}
