/** Uploads this program to a host that has only Node.js, or an older `wn`. */
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import { VERSION } from '../../../core/version.js';
import { shell, wn } from '../../../core/hints/commandLine.js';
import { say, type UserText } from '../../../core/phrase.js';
import { UPLOAD_FOLDER } from '../../../node/ssh/hostLauncher.js';
import { noteNeedsLauncher } from '../../../node/ssh/launchedHosts.js';
import {
  INSTALL_HINT,
  isNoWnAnswer,
  stderrSuffix,
  NODE_MISSING_REASON,
  uploadCommand,
  WN_MISSING_REASON,
} from '../../../node/ssh/remoteCommand.js';
import { uploadScript } from '../../../node/ssh/uploadScript.js';
import { readStandaloneFile } from '../../../node/standalone.js';
import type { Context } from '../../workspace/context.js';
import { runWordsOnHost, type SshLogin } from './runOnHost.js';

export interface InstalledProgram {
  /** The command that starts `wn` on the host. */
  readonly path: string;
  readonly version: string;
}

export interface InstallOutcome {
  /** Absent if the host has a newer version, which stays. */
  readonly installed?: InstalledProgram;
  readonly notes: readonly UserText[];
}

/** Asks the user at a terminal. Without one, returns false. */
export async function confirmUpload(
  context: Context,
  host: string,
  why: WnError,
): Promise<boolean> {
  const what =
    why.details['reason'] === WN_MISSING_REASON
      ? `${host} has no wn. Install it`
      : `${why.message}. Install ${VERSION}`;
  const text = `${what} there, in ~/${UPLOAD_FOLDER}`;
  return context.interactive && context.prompter.confirm(context, { text, flag: '--install' });
}

/** Throws `usage`, `denied`, `failed`, or `unreachable`, also if the host lacks Node.js. */
export async function installOnHost(context: Context, login: SshLogin): Promise<InstallOutcome> {
  const { address, remote } = login;
  const { host } = address;
  if (remote.servePath !== undefined) throw ownProgramError(login);
  const launched = await versionOnHost(context, login, true);
  const plain = await versionOnHost(context, login, false);
  const newer = [launched, plain].find((version) => version !== null && isNewer(version));
  if (newer !== undefined) {
    noteNeedsLauncher(context.env, address, ['wn'], newer !== plain);
    return { notes: [`${host} keeps its wn ${newer}, which is newer than this one`] };
  }
  const input = uploadScript(readStandaloneFile());
  const node = { words: ['node', '-'], isLaunched: true };
  const { path } = await runWordsOnHost<InstalledProgram>(context, login, node, { input }).catch(
    (error: unknown) => {
      throw withoutUploadHint(rethrowIfBug(error), host);
    },
  );
  noteNeedsLauncher(context.env, address, ['wn'], true);
  const other = say`${host} has another wn (${plain ?? ''}) in its PATH, which other devices still use; an older version may refuse a copy that this one has changed, so update that one, or remove it there: ${shell`npm uninstall -g @wn-sync/wn`}`;
  const notes = plain === null || plain === VERSION ? [] : [other];
  return { installed: { path, version: VERSION }, notes };
}

/** Null if no `wn` answers. */
async function versionOnHost(
  context: Context,
  login: SshLogin,
  isLaunched: boolean,
): Promise<string | null> {
  const answer = await runWordsOnHost<{ readonly version: string }>(
    context,
    login,
    { words: ['wn'], isLaunched },
    { args: ['--version', '--json'] },
  ).catch(rethrowIfBug);
  if (!(answer instanceof WnError)) return answer.version;
  const lacksNode = isLaunched && answer.details['reason'] === NODE_MISSING_REASON;
  if (lacksNode || !isNoWnAnswer(answer)) throw answer;
  return null;
}

function isNewer(version: string): boolean {
  const numbers = (text: string): readonly number[] =>
    text.split('.', 3).map((part) => parseInt(part, 10));
  const own = numbers(VERSION);
  const differences = numbers(version).map((number, at) => number - own[at]!);
  return (differences.find((difference) => difference !== 0) ?? 0) > 0;
}

/** A host without a POSIX shell can't take the upload, so the hint must not name it again. */
function withoutUploadHint(error: WnError, host: string): WnError {
  if (!isNoWnAnswer(error)) return error;
  const { details } = error;
  return new WnError(
    'unreachable',
    `the upload of wn to ${host} has failed${stderrSuffix(String(details['stderr']))}`,
    {
      safe: 'nothing was changed',
      hint: say`if that host has no sh, as on Windows, ${INSTALL_HINT}`,
      details,
    },
  );
}

function ownProgramError({ remote: { name, url, servePath } }: SshLogin): WnError {
  return new WnError('usage', `${name} runs a program that you have named: ${servePath}`, {
    safe: 'nothing was changed',
    hint: say`update that program (see ${wn('help', ['update'])}), or drop it: ${wn('remote remove', [name])}, then ${uploadCommand(url)}`,
  });
}
