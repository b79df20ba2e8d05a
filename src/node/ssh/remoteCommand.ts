/**
 * Builds the command line for the remote shell, and the errors for when `wn` doesn't answer there.
 * The transports over the system's `ssh` and over `ssh2` share this code.
 */
import type { Readable } from 'node:stream';
import { WnError } from '../../core/errors.js';
import { shellQuote, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { launched, NEEDS_NODE_TEXT, NOT_INSTALLED_TEXT, BROKEN_NODE_TEXT } from './hostLauncher.js';

/** Length of a remote program's standard error that is kept. */
const REMOTE_STDERR_BYTES_MAX = 8 * 1024;
const REMOTE_STDOUT_BYTES_MAX = 64 * 1024 * 1024;

/** `details.reason` if the launcher finds no `wn`, or no Node.js that is new enough. */
export const WN_MISSING_REASON = 'wn_missing';
export const NODE_MISSING_REASON = 'node_missing';

export const INSTALL_HINT = say`install it with Node.js 26 or newer: run ${shell`npm pack`} in a checkout of wn, copy the file there, and run there ${shell`npm install -g --prefix ~/.local ./wn-sync-wn-*.tgz`}`;

export interface RemoteServeCommand {
  /** The program there, and the user's words after it. */
  readonly words: readonly string[];
  /** True to start the program through the script in `hostLauncher.ts`. */
  readonly isLaunched?: boolean;
  readonly path: string;
  /** The remote's address, for hints. */
  readonly url?: string;
}

export type RemoteProgramCall = Pick<RemoteServeCommand, 'words' | 'isLaunched'>;

export function commandLine(
  { words, isLaunched }: RemoteProgramCall,
  args: readonly string[],
): string {
  return [...(isLaunched === true ? launched(words) : words), ...args]
    .map(shellQuoteIfNeeded)
    .join(' ');
}

export function serveCommandLine(remote: RemoteServeCommand): string {
  return `${commandLine(remote, ['serve', '--stdio'])} ${shellQuote(remote.path)}`;
}

/** What a command on a host has printed by its end. */
export interface RemoteOutput {
  readonly stdout: string;
  readonly stderr: string;
}

/** Collects the output of a command on a host until it has `ended`. */
export async function collectOutput(
  streams: Record<keyof RemoteOutput, Readable>,
  ended: Promise<unknown>,
): Promise<RemoteOutput> {
  const stderr = new StderrTail(streams.stderr);
  const stdout: Buffer[] = [];
  let stdoutBytes = 0;
  streams.stdout.on('data', (bytes: Buffer) => {
    stdoutBytes += bytes.byteLength;
    if (stdoutBytes <= REMOTE_STDOUT_BYTES_MAX) stdout.push(bytes);
  });
  await ended;
  return { stdout: Buffer.concat(stdout).toString('utf8'), stderr: stderr.text };
}

/** The end of a program's standard error. */
export class StderrTail {
  private bytes = Buffer.alloc(0);

  constructor(stream: Readable) {
    stream.on('data', (bytes: Buffer) => {
      this.bytes = Buffer.concat([this.bytes, bytes]).subarray(-REMOTE_STDERR_BYTES_MAX);
    });
  }

  get text(): string {
    return this.bytes.toString('utf8').replace(KEY_EXCHANGE_WARNING, '').trim();
  }
}

/** OpenSSH 10.1 prints these three lines at each login to an older server. They explain no failure. */
const KEY_EXCHANGE_WARNING =
  /^\*\* (?:WARNING: connection is not using a post-quantum|This session may be vulnerable to|The server may need to be upgraded).*\r?\n?/gm;

const LINES_SHOWN = 3;

/** Formats the last lines of `stderr` as a suffix for an error message: `: …`, or '' if empty. */
export function stderrSuffix(stderr: string): string {
  return stderr === '' ? '' : `: ${stderr.split(/\r?\n/).slice(-LINES_SHOWN).join(' · ')}`;
}

/** The command that uploads this program to the host of `url`. */
export function uploadCommand(url = 'HOST:DIR'): UserText {
  return wn('clone', [workspacePath(''), url], { install: true });
}

/** `wn serve DIR` and older versions print the first form. */
const NO_WORKSPACE = /no wn repository|no workspace/;

/** What `wn serve` prints if its forced command names another folder than the caller does. */
export const OTHER_FOLDER_TEXT = 'this SSH key may only sync';

/** True if the login worked, but no `wn` ran there. */
export function isNoWnAnswer({ details }: WnError): boolean {
  return 'program' in details && !NO_WORKSPACE.test(String(details['stderr']));
}

/** Creates the error for a host that was reached, but on which `wn` didn't answer. */
export function noWnAnswerError(
  host: string,
  { words, url }: Pick<RemoteServeCommand, 'words' | 'url'>,
  stderr: string,
): WnError {
  const [program = 'wn'] = words;
  const details = { host, stderr, program };
  const refusal = new RegExp(`${OTHER_FOLDER_TEXT} .*`).exec(stderr)?.[0];
  if (refusal !== undefined) {
    return new WnError('unreachable', `on ${host}, ${refusal}`, {
      safe: 'nothing was exchanged',
      hint: 'correct the folder in the address, or log in with another key',
      details: { host, stderr, reason: 'restricted_key' },
    });
  }
  // The launcher and `bin/wn.js` both begin with these words.
  const found = stderr.split(`${NEEDS_NODE_TEXT}, but `)[1]?.split(/[;\n]/)[0];
  const elsewhere =
    'if wn is elsewhere there, name it when you join, clone or add the remote: --serve-command /path/to/wn';
  if (found !== undefined) {
    const install =
      'install the current LTS release there, for example with nvm, then repeat this command';
    const repair = `repair that Node.js; if its disk is mounted noexec, install Node.js and wn on another disk; ${elsewhere}`;
    return new WnError('unreachable', `on ${host}, ${NEEDS_NODE_TEXT}, but ${found}`, {
      safe: 'nothing was exchanged',
      hint: found.includes(BROKEN_NODE_TEXT) ? repair : install,
      details: { ...details, reason: NODE_MISSING_REASON },
    });
  }
  const git = 'for a Git repository, write git+ssh://HOST/PATH';
  const upload = say`upload it from a copy of the workspace: ${uploadCommand(url)}`;
  if (stderr.includes(NOT_INSTALLED_TEXT)) {
    return new WnError('unreachable', `${host} has Node.js, but no wn`, {
      safe: 'nothing was exchanged',
      hint: say`${upload}; ${elsewhere}; ${git}`,
      details: { ...details, reason: WN_MISSING_REASON },
    });
  }
  const install = String(words) === 'wn' ? say`${upload}; or ${INSTALL_HINT}` : INSTALL_HINT;
  const place = new RegExp(`(?:${NO_WORKSPACE.source})(.*)`).exec(stderr)?.[1]?.trimEnd();
  if (place !== undefined) {
    return new WnError('unreachable', `${host} has no workspace${place}`, {
      safe: 'nothing was exchanged',
      hint: say`correct the path; or to make a first copy there, run in the workspace: ${wn('clone', [workspacePath(''), 'HOST:FOLDER'])}; ${git}`,
      details,
    });
  }
  const remedy = say`if wn is missing there, ${install}; ${elsewhere}`;
  const said = stderrSuffix(stderr);
  return new WnError('unreachable', `${host} doesn’t answer as ${program}${said}`, {
    safe: 'nothing was exchanged',
    hint: say`${remedy}; ${git}`,
    details,
  });
}
