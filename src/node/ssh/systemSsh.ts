/**
 * The system's own `ssh` as a transport, so that the user's configuration, agent, jump hosts,
 * hardware keys and `known_hosts` all count. The command over there is `wn serve --stdio`. No shell
 * runs here; the shell over there gets words in single quotes. `app/remotes/connect/address.ts` checks the
 * host's name.
 */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Socket } from 'node:net';
import { WnError } from '../../core/errors.js';
import { ASKPASS_MS } from '../../core/limits.js';
import type { Environment } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { FramedChannel } from '../net/framing.js';
import type { Connection } from '../net/connection.js';
import { nodeClock } from '../clock.js';
import {
  collectOutput,
  stderrSuffix,
  serveCommandLine,
  StderrTail,
  noWnAnswerError,
  LOGIN_REFUSED_REASON,
  type RemoteOutput,
  type RemoteServeCommand,
} from './remoteCommand.js';
import {
  isUserRefusedBySsh,
  startSsh,
  type PrestartedSsh,
  type SshProcess,
  type SshSpawnOptions,
} from './sshProcess.js';
import { controlMasterOptions } from './sshSharing.js';

/** Time limit for the remote program to exit after a session. */
const REMOTE_EXIT_MS = 30_000;

export interface SshTarget {
  /** Null for the user that ssh's configuration gives. */
  readonly user: string | null;
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number | null;
}

/** An SSH host with the path of a folder or repository on it. */
export interface SshLocation extends SshTarget {
  /** Relative to the user's home there unless it begins with `/`. */
  readonly path: string;
}

export interface SystemSshSettings {
  /** The program and the user's own options. */
  readonly words: readonly string[];
  /** True if the user has named no program for `wn`. A Git remote then uses the program of Git. */
  readonly isDefault?: boolean;
  /** Where the user named the program, for hints; absent: in the settings of `wn`. */
  readonly setting?: string;
  /** Absent: told by the program's name. */
  readonly variant?: SshVariant;
  /** The folder to which paths in `words` are relative; absent: that of this process. */
  readonly cwd?: string;
  /** True if no user is present, so `ssh` must not prompt at the terminal. */
  readonly unattended: boolean;
  /** Time limit for connecting, unless the user's options set one; absent: that of `ssh`. */
  readonly connectMs?: number | undefined;
  /** Time limit for an askpass program to answer if nobody is at a terminal. */
  readonly askpassMs?: number;
  /** Seconds for which a login stays open for reuse (ControlPersist). 0 turns sharing off. */
  readonly keepSeconds: number;
  /** A private key to offer. */
  readonly keyFile?: string;
  /** True to use no open login, even if the user's configuration shares logins. */
  readonly isFresh?: boolean;
  readonly env: Environment;
}

/** Which options a program takes (git-config(1), `ssh.variant`). `simple` gets only a port. */
export type SshVariant = 'openssh' | 'plink' | 'tortoiseplink' | 'simple';

/** Null for a program whose name tells nothing, such as a script of the user's. */
export function sshVariantOf(program = 'ssh'): SshVariant | null {
  const name = /(?:^|[/\\])(ssh|plink|tortoiseplink)(?:\.exe)?$/i.exec(program)?.[1]?.toLowerCase();
  return name === 'ssh' ? 'openssh' : ((name as SshVariant | undefined) ?? null);
}

/** Whether the program takes OpenSSH's options. */
export function isOpenSsh({ variant, words }: SystemSshSettings): boolean {
  return (variant ?? sshVariantOf(words[0])) === 'openssh';
}

/**
 * Builds the arguments for starting `ssh`. `remoteLine` is the command for the remote shell, or the
 * name of a subsystem if `more` has `-s`.
 */
export function buildSshSpawnOptions(
  settings: SystemSshSettings,
  target: SshTarget,
  remoteLine: string,
  more: readonly string[] = [],
): SshSpawnOptions {
  const { words, unattended, connectMs, keepSeconds, keyFile, isFresh, env, cwd } = settings;
  const [program = 'ssh', ...given] = words;
  const variant = settings.variant ?? sshVariantOf(program);
  const options = [...given, ...(variant === 'simple' ? [] : ['-T']), ...more];
  const openSsh = variant === 'openssh';
  const isPlink = variant === 'plink' || variant === 'tortoiseplink';
  if (variant === 'tortoiseplink' || (isPlink && unattended)) options.push('-batch');
  // The user's askpass program can still answer.
  const mayAsk = openSsh && unattended && Boolean(env['SSH_ASKPASS']);
  if (openSsh && unattended && !mayAsk) options.push('-o', 'BatchMode=yes');
  if (openSsh && connectMs !== undefined) {
    options.push('-o', `ConnectTimeout=${Math.ceil(connectMs / 1000)}`);
  }
  if (openSsh && keyFile !== undefined) options.push('-i', keyFile);
  if (openSsh && isFresh) options.push('-o', 'ControlPath=none');
  const sharing =
    openSsh && !isFresh ? controlMasterOptions(words, env, keepSeconds, target.host) : [];
  options.push(...sharing);
  if (target.port !== null) options.push(isPlink ? '-P' : '-p', String(target.port));
  const host = target.user === null ? target.host : `${target.user}@${target.host}`;
  const start = {
    words: [program, ...options, host, remoteLine],
    env,
    mayAsk,
    ...(cwd && { cwd }),
  };
  // A shared login outlives this process, and would keep its working directory's disk from being
  // unmounted. So it starts in `/`, unless the user's command may contain relative paths.
  const mayLeave = sharing.length > 0 && given.length === 0 && !program.includes('/');
  return mayLeave ? { ...start, cwd: '/' } : start;
}

/**
 * Runs `wn serve` on a host through the system's `ssh`. Returns null if `ssh` isn't installed or usable.
 * Reuses the process of `early` if that was started with the same command.
 */
export async function openSystemSsh(
  command: SystemSshSettings,
  target: SshTarget,
  remote: RemoteServeCommand,
  early?: PrestartedSsh | null,
): Promise<Connection | null> {
  if (isUserRefusedBySsh(command)) return null;
  const start = buildSshSpawnOptions(command, target, serveCommandLine(remote));
  const process = early?.take(start) ?? startSsh(start);
  if (!(await hasStarted(process, start))) return null;
  return new SshProcessConnection(process, askpassMsOf(command, start), target, remote);
}

/**
 * Runs a command on a host, until it ends or `signal` aborts. Returns null if `ssh`
 * isn't installed. Throws `unreachable` if the login fails.
 */
export async function runBySystemSsh(
  command: SystemSshSettings,
  target: SshTarget,
  remoteLine: string,
  signal: AbortSignal,
  input?: string,
): Promise<RemoteOutput | null> {
  if (isUserRefusedBySsh(command)) return null;
  const start = buildSshSpawnOptions(command, target, remoteLine);
  const process = startSsh(start);
  if (!(await hasStarted(process, start))) return null;
  const { child } = process;
  const end = (): void => process.end();
  const askpassMs = askpassMsOf(command, start);
  const timer = askpassMs === null ? undefined : setTimeout(end, askpassMs);
  signal.addEventListener('abort', end);
  child.stdin.on('error', () => undefined).end(input);
  const output = await collectOutput(child, endOf(child));
  signal.removeEventListener('abort', end);
  clearTimeout(timer);
  child.stderr.destroy();
  if (signal.aborted) return output;
  if (askpassMs !== null && child.signalCode !== null) throw unansweredPromptError(target);
  if (child.exitCode === SSH_FAILURE_EXIT_CODE) throw sshFailedError(target, output.stderr);
  return output;
}

/** False if `ssh` isn't installed. Throws `unreachable` if it can't be run. */
async function hasStarted({ started }: SshProcess, { words }: SshSpawnOptions): Promise<boolean> {
  const error = await started;
  if (error !== null && error.code !== 'ENOENT') throw cannotRunSshError(words[0] ?? '', error);
  return error === null;
}

function askpassMsOf({ askpassMs }: SystemSshSettings, { mayAsk }: SshSpawnOptions): number | null {
  return mayAsk === true ? (askpassMs ?? ASKPASS_MS) : null;
}

function endOf(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    child.once('close', () => resolve());
    // A shared login may keep standard error open after `ssh` has ended, so this doesn't wait for
    // its end.
    child.once('exit', () => resolve(sleep(nodeClock, FINAL_OUTPUT_MS)));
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

class SshProcessConnection implements Connection {
  readonly channel: FramedChannel;
  private readonly exited: Promise<void>;
  private readonly stderr = new StderrTail();
  /** The first data on standard output. */
  private first = '';
  private readonly child: ChildProcessWithoutNullStreams;

  constructor(
    private readonly process: SshProcess,
    /** Time limit for the askpass program; null if `ssh` won't run one unattended. */
    private readonly askpassMs: number | null,
    private readonly target: SshTarget,
    private readonly remote: RemoteServeCommand,
  ) {
    const { child } = process;
    this.child = child;
    this.exited = endOf(child);
    child.stderr.on('data', (bytes: Buffer) => this.stderr.append(bytes));
    child.stdout.once('data', (bytes: Buffer) => (this.first = bytes.toString('utf8')));
    this.channel = new FramedChannel(
      { readable: child.stdout, writable: child.stdin },
      { peer: null, skipsLeadingText: true, dispose: (broken) => this.dispose(broken) },
    );
    if (askpassMs !== null) {
      setTimeout(() => this.channel.opened || process.end(), askpassMs).unref();
    }
  }

  /** Lets `ssh` finish on its own. `gone` and `fault` wait for it. */
  private dispose(broken: boolean): Promise<void> {
    if (broken) this.child.stdin.destroy();
    this.hold(false);
    return Promise.resolve();
  }

  /** Resolves once the remote side has ended its stream, without waiting for `ssh` to exit. */
  gone(): Promise<void> {
    return this.until(Promise.race([this.channel.over(), this.exited]));
  }

  /** Waits for the other side, which may be writing files, but not for ever. */
  private async until(done: Promise<void>): Promise<void> {
    this.hold(true);
    // If the channel never opened, `ssh` may be stuck in a prompt, so it is ended soon.
    const isAsking = this.askpassMs !== null && !this.channel.opened;
    const timer = setTimeout(() => this.process.end(), isAsking ? FINAL_OUTPUT_MS : REMOTE_EXIT_MS);
    await done;
    clearTimeout(timer);
    this.hold(false);
  }

  /** Sets whether the running `ssh` keeps this process from exiting. */
  private hold(held: boolean): void {
    const { child } = this;
    for (const each of [child, child.stdout, child.stderr] as readonly (ChildProcess | Socket)[]) {
      if (held) each.ref();
      else each.unref();
    }
  }

  async fault(): Promise<WnError | null> {
    await this.until(this.exited);
    if (this.channel.opened) return null;
    const { host } = this.target;
    const stderr = this.stderr.text;
    if (this.askpassMs !== null && this.child.signalCode !== null)
      return unansweredPromptError(this.target);
    if (this.child.exitCode !== SSH_FAILURE_EXIT_CODE)
      return noWnAnswerError(host, this.remote, stderr || this.first.trim());
    return sshFailedError(this.target, stderr);
  }
}

/** Time to receive the last output of a process that has ended. */
const FINAL_OUTPUT_MS = 200;
/** Exit status of ssh(1) for its own failures, whatever the program there exits with. */
export const SSH_FAILURE_EXIT_CODE = 255;
/** Reasons for a missing answer, by the text of `ssh`, which is English in every locale. */
const REASONS: readonly (readonly [words: RegExp, reason: string])[] = [
  [/host (key|identification)/i, 'host_key'],
  [/permission denied|authentication failures|authentication methods/i, LOGIN_REFUSED_REASON],
  [
    /connection (refused|reset|closed|timed out)|operation timed out|no route to host|network is unreachable|temporary failure/i,
    'no_connection',
  ],
];

/** Creates the error for a failure of `ssh` itself, with a reason and hint from its `stderr`. */
export function sshFailedError(target: SshTarget, stderr: string, setting?: string): WnError {
  const { host } = target;
  const [, reason] = REASONS.find(([words]) => words.test(stderr)) ?? [];
  const details = { host, stderr, ...(reason !== undefined && { reason }) };
  if (/subsystem request failed/.test(stderr)) {
    return new WnError('unreachable', `${host} takes the login, but offers no SFTP`, {
      hint: 'nothing was exchanged; its sshd_config needs the line: Subsystem sftp internal-sftp',
      details,
    });
  }
  return new WnError('unreachable', `ssh can’t reach ${host}${stderrSuffix(stderr)}`, {
    hint:
      reason === 'host_key'
        ? hostKeyHint(target, stderr)
        : `nothing was exchanged; try by hand${setting === undefined ? '' : `, with the command in ${setting}`}: ${byHand(target)}`,
    details,
  });
}

export function unansweredPromptError(target: SshTarget): WnError {
  const message = `ssh has asked for something to reach ${target.host}, and nobody has answered`;
  return new WnError('unreachable', message, {
    hint: `nothing was exchanged; load the key into an agent (ssh-add), or try by hand: ${byHand(target)}`,
    details: { host: target.host, reason: LOGIN_REFUSED_REASON },
  });
}

/** Returns the hint for a rejected host key: remove a changed key, or verify a new host by hand. */
function hostKeyHint(target: SshTarget, stderr: string): string {
  // `ssh` names the host as `known_hosts` has it, which an alias or a port changes.
  const known = /Host key for (\S+) has changed/.exec(stderr)?.[1] ?? target.host;
  return /changed|revoked/i.test(stderr)
    ? `nothing was exchanged; if the host’s key was changed by its owner, remove the old one: ssh-keygen -R ${shellQuoteIfNeeded(known)}`
    : `nothing was exchanged; this host is new here: connect once by hand, and compare the fingerprint that it shows: ${byHand(target)}`;
}

/** The line that a user types to log in there. */
export function byHand({ user, host, port }: SshTarget, program = 'ssh'): string {
  const portOption = port === null ? '' : `${program === 'sftp' ? '-P' : '-p'} ${port} `;
  return `${program} ${portOption}${user === null ? '' : `${user}@`}${host}`;
}
