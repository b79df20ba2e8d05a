/**
 * Runs an ordinary `wn` command on a host, as the account of the SSH login. Making copies and giving
 * rights go this way and never through `wn serve`, so a key that may only serve can do neither.
 */
import { parseJson } from '../../../core/encoding/json.js';
import {
  EXIT_BY_ERROR_CODE,
  WnError,
  rethrowIfBug,
  receivedHint,
  type ErrorCode,
} from '../../../core/errors.js';
import { wn } from '../../../core/hints/commandLine.js';
import { commandName } from '../../../core/hints/commandName.js';
import { say } from '../../../core/phrase.js';
import { noteNeedsLauncher } from '../../../node/ssh/launchedHosts.js';
import {
  commandLine,
  noWnAnswerError,
  type RemoteProgramCall,
} from '../../../node/ssh/remoteCommand.js';
import type { Config, Remote } from '../../../repo/config/api.js';
import type { SshAddress } from '../../remotes/connect/address.js';
import { builtInSshOptions } from '../../remotes/connect/dialSsh.js';
import { retryBrokenLogin } from '../../remotes/connect/logins.js';
import { clearerError, isWorthSecondAttempt } from '../../remotes/connect/secondAttempt.js';
import { sshAndRemoteCommands } from '../../remotes/connect/sshCall.js';
import type { Context } from '../../workspace/context.js';
import { interruptedError } from '../../workspace/failure.js';

export interface SshLogin {
  readonly address: SshAddress;
  readonly remote: Remote;
  /** Null if there is no repository here yet. */
  readonly config: Config | null;
}

interface JsonDocument {
  readonly result?: unknown;
  readonly error?: { readonly code: string; readonly message: string; readonly hint?: string };
}

/** The output of `wn serve --stdio`, or its error if it has no copy to serve. */
const SERVE_OUTPUT = /^(wn-frames\/|wn: no (wn repository|workspace) at )/m;

/** Returns the command's JSON result. Throws the command's error, or `unreachable`. */
export async function runOnHost<Result>(
  context: Context,
  login: SshLogin,
  args: readonly string[],
): Promise<Result> {
  const { address, config } = login;
  const { remote } = sshAndRemoteCommands(context, config, login.remote, address);
  const run = (call: RemoteProgramCall): Promise<Result | WnError> =>
    runWordsOnHost<Result>(context, login, call, { args: [...args, '--quiet', '--json'] }).catch(
      rethrowIfBug,
    );
  const first = await run(remote);
  if (!(first instanceof WnError)) return first;
  if (!isWorthSecondAttempt(first, remote)) throw first;
  const isLaunched = remote.isLaunched !== true;
  const second = await run({ ...remote, isLaunched });
  if (second instanceof WnError) throw clearerError(remote, first, second);
  noteNeedsLauncher(context.env, address, remote.words, isLaunched);
  return second;
}

/** Like `runOnHost`, but makes one attempt, with any program that prints such a result. */
export async function runWordsOnHost<Result>(
  context: Context,
  login: SshLogin,
  call: RemoteProgramCall,
  { args = [], input }: { readonly args?: readonly string[]; readonly input?: string },
): Promise<Result> {
  const { address, config } = login;
  const { host } = address;
  const { network } = context;
  const { signal } = context.interruption;
  const { command, remote } = sshAndRemoteCommands(context, config, login.remote, address);
  const line = commandLine(call, args);
  const { stdout, stderr } = await retryBrokenLogin(
    context,
    async () =>
      (await network.runBySystemSsh(command, address, line, signal, input)) ??
      network.runBySsh2(address, line, builtInSshOptions(context, command), signal, input),
  );
  if (signal.aborted) throw interruptedError();
  const { result, error } = jsonDocumentIn(stdout);
  if (error !== undefined) {
    const code = Object.hasOwn(EXIT_BY_ERROR_CODE, error.code)
      ? (error.code as ErrorCode)
      : 'failed';
    const [{ message }, hint] = [error, receivedHint(error.hint)];
    throw new WnError(code, `on ${host}: ${message}`, { ...(hint && { hint }), details: { host } });
  }
  if (result !== undefined) return result as Result;
  if (!SERVE_OUTPUT.test(`${stdout}\n${stderr}`)) throw noWnAnswerError(host, remote, stderr);
  throw new WnError('denied', `your SSH key may only run ${commandName('serve')} on ${host}`, {
    safe: 'nothing was changed',
    hint: say`such a key can’t make a copy or get a right; use a login that may run commands, or ask a member for a right: ${wn('request')}`,
    details: { host, reason: 'restricted_key' },
  });
}

/** Skips other lines, which a start-up file of the shell may print. Empty if there is no document. */
function jsonDocumentIn(stdout: string): JsonDocument {
  return parseJson(/\{"ok":[^\n]*/.exec(stdout)?.[0] ?? null) ?? {};
}
