/**
 * Builds the command line for the remote shell, and the errors for when `wn` doesn't answer there.
 * The transports over the system's `ssh` and over `ssh2` share this code.
 */
import type { Readable } from 'node:stream';
import { WnError } from '../../core/errors.js';
import { shellQuote, shellQuoteIfNeeded } from '../../core/text/shellQuote.js';

/** Length of a remote program's standard error that is kept. */
const REMOTE_STDERR_BYTES_MAX = 8 * 1024;
const REMOTE_STDOUT_BYTES_MAX = 64 * 1024 * 1024;

/** `details.reason` if the host was reached but refuses this user. */
export const LOGIN_REFUSED_REASON = 'login_refused';

export const INSTALL_HINT =
  'install it with Node.js 20.19 or newer: run npm pack in a checkout of wn, copy the file there, ' +
  'and run there npm install -g ./wn-sync-wn-*.tgz';

export interface RemoteServeCommand {
  /** The program there, and the user's words after it. */
  readonly words: readonly string[];
  readonly path: string;
}

export function serveCommandLine({ words, path }: RemoteServeCommand): string {
  return [...[...words, 'serve', '--stdio'].map(shellQuoteIfNeeded), shellQuote(path)].join(' ');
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
  const stderr = new StderrTail();
  const stdout: Buffer[] = [];
  let stdoutBytes = 0;
  streams.stderr.on('data', (bytes: Buffer) => stderr.append(bytes));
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

  append(bytes: Buffer): void {
    this.bytes = Buffer.concat([this.bytes, bytes]).subarray(-REMOTE_STDERR_BYTES_MAX);
  }

  get text(): string {
    return this.bytes.toString('utf8').trim();
  }
}

const LINES_SHOWN = 3;

/** Formats the last lines of `stderr` as a suffix for an error message: `: …`, or '' if empty. */
export function stderrSuffix(stderr: string): string {
  return stderr === '' ? '' : `: ${stderr.split(/\r?\n/).slice(-LINES_SHOWN).join(' · ')}`;
}

/** Creates the error for a host that prints other text, as from `.bashrc`, before `wn` answers. */
export function unexpectedOutputError(host: string, text: string): WnError {
  const [line = ''] = text.trim().split(/\r?\n/);
  return new WnError('unreachable', `${host} prints text before wn answers: ${line}`, {
    hint: 'nothing was exchanged; if a start-up file of the shell there prints it (~/.bashrc, ~/.profile), have it do so at a terminal only',
    details: { host },
  });
}

/** Creates the error for a host that was reached, but on which `wn` didn't answer. */
export function noWnAnswerError(
  host: string,
  { words }: RemoteServeCommand,
  stderr: string,
): WnError {
  const [program = 'wn'] = words;
  const remedy = stderr.includes('no wn repository')
    ? 'correct the path, or make a first copy there: wn clone . HOST:FOLDER'
    : `if wn is missing there, ${INSTALL_HINT}; if wn is elsewhere there, name it when you join, clone or add the remote: --serve-command /path/to/wn`;
  return new WnError('unreachable', `${host} doesn’t answer as ${program}${stderrSuffix(stderr)}`, {
    hint: `nothing was exchanged; ${remedy}; for a Git repository, write git+ssh://HOST/PATH`,
    details: { host, stderr },
  });
}
