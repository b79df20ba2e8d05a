/** Runs `wn` on a host through the system's `ssh`: as `wn serve --stdio`, or for one command. */
import type { WnError } from '../../core/errors.js';
import { onAbort } from '../../core/listeners.js';
import type { Connection } from '../net/connection.js';
import { FramedChannel } from '../net/framing.js';
import {
  collectOutput,
  noWnAnswerError,
  serveCommandLine,
  type RemoteOutput,
  type RemoteServeCommand,
} from './remoteCommand.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';
import { silentHostError } from './sshFailures.js';
import { startSshSession, type SshSession } from './sshLogin.js';
import { isUserRefusedBySsh, type PrestartedSsh } from './sshProcess.js';

/** Time limit for the remote program to exit after a session. */
const REMOTE_EXIT_MS = 30_000;

/**
 * Runs `wn serve` on a host. Returns null if `ssh` isn't installed or usable. Reuses the process of
 * `early` if that was started with the same command.
 */
export async function openSystemSsh(
  command: SystemSshSettings,
  target: SshTarget,
  remote: RemoteServeCommand,
  early?: PrestartedSsh | null,
): Promise<Connection | null> {
  if (isUserRefusedBySsh(command)) return null;
  const session = await startSshSession(command, target, { line: serveCommandLine(remote) }, early);
  if (session === null) return null;
  const connection = new SshProcessConnection(session, target, remote);
  // The caller's time limits start afterwards, so they don't count the user's typing.
  if (session.login === 'asking') await session.process.answered;
  return connection;
}

/**
 * Runs a command on a host, until it ends or `signal` aborts. Returns null if `ssh`
 * isn't installed. Throws `unreachable` if the login fails.
 */
export async function runBySystemSsh(
  command: SystemSshSettings,
  target: SshTarget,
  line: string,
  signal: AbortSignal,
  input?: string,
): Promise<RemoteOutput | null> {
  if (isUserRefusedBySsh(command)) return null;
  const session = await startSshSession({ ...command, signal }, target, { line, actsAtOnce: true });
  if (session === null) return null;
  const { process } = session;
  const forget = onAbort(signal, () => process.end());
  process.child.stdin.end(input);
  const output = await collectOutput(process.child, process.ended);
  forget();
  process.child.stderr.destroy();
  const failure = signal.aborted ? null : session.failure();
  if (failure !== null) throw failure;
  return output;
}

class SshProcessConnection implements Connection {
  readonly channel: FramedChannel;
  /** The first data on standard output. */
  private first = '';

  constructor(
    private readonly session: SshSession,
    private readonly target: SshTarget,
    private readonly remote: RemoteServeCommand,
  ) {
    const { stdin, stdout } = session.process.child;
    stdout.once('data', (bytes: Buffer) => (this.first = bytes.toString('utf8')));
    this.channel = new FramedChannel(
      { readable: stdout, writable: stdin },
      { peer: null, skipsLeadingText: true, dispose: (broken) => this.dispose(broken) },
    );
  }

  /** Lets `ssh` finish on its own, unless the caller has given up on a login that hangs. */
  private dispose(broken: boolean): Promise<void> {
    const { process } = this.session;
    if (broken) process.child.stdin.destroy();
    else if (!process.hasAnswered) process.end(silentHostError(this.target, process.stderr.text));
    process.setKeepsAlive(false);
    return Promise.resolve();
  }

  /** Resolves once the remote side has ended its stream, without waiting for `ssh` to exit. */
  gone(): Promise<void> {
    return this.until(Promise.race([this.channel.over(), this.session.process.ended]));
  }

  /** Waits for the other side, which may be writing files, but not for ever. */
  private async until(done: Promise<void>): Promise<void> {
    const { process } = this.session;
    process.setKeepsAlive(true);
    const giveUp = (): void => process.end(silentHostError(this.target, process.stderr.text));
    const timer = setTimeout(giveUp, REMOTE_EXIT_MS);
    await done;
    clearTimeout(timer);
    process.setKeepsAlive(false);
  }

  async fault(): Promise<WnError | null> {
    const { session, target, remote } = this;
    await this.until(session.process.ended);
    if (this.channel.opened) return null;
    const said = session.process.stderr.text || this.first.trim();
    return session.failure() ?? noWnAnswerError(target.host, remote, said);
  }
}
