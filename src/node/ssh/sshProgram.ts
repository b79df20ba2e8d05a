/** Runs a program other than `wn` on another host by SSH, and speaks with it. */
import type { Readable, Writable } from 'node:stream';
import { WnError } from '../../core/errors.js';
import { stderrSuffix, StderrTail } from './remoteCommand.js';
import type { SshTarget, SystemSshSettings } from './sshArguments.js';
import { cannotRunSshError, SSH_FAILURE_EXIT_CODE, sshFailedError } from './sshFailures.js';
import { startSshSession, type SshSession } from './sshLogin.js';
import { isUserRefusedBySsh, SshProcess, type SshSpawnOptions } from './sshProcess.js';

/** The streams of a running program, from an `ssh` process or from the built-in client. */
interface ProgramStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: StderrTail;
  /** Resolves to the exit code, or to null if a signal has ended `ssh`. */
  readonly exited: Promise<number | null>;
  /** Call this after the exit. Null unless SSH itself has failed. */
  failure(): WnError | null;
}

function streamsOf(process: SshProcess, session?: SshSession): ProgramStreams {
  const { child, stderr, ended } = process;
  const exited = ended.then(() => child.exitCode);
  const failure = (): WnError | null => session?.failure() ?? null;
  return { stdin: child.stdin, stdout: child.stdout, stderr, exited, failure };
}

async function startBuiltIn(
  { env, connectMs }: SystemSshSettings,
  target: SshTarget,
  remoteLine: string,
  isSubsystem: boolean,
): Promise<ProgramStreams> {
  const { startCommand } = await import('./ssh2Client.js');
  const options = { env, prompts: null, ...(connectMs && { dialOptions: { connectMs } }) };
  const { client, stream, socket } = await startCommand(target, remoteLine, options, isSubsystem);
  let exitCode = SSH_FAILURE_EXIT_CODE;
  const exited = new Promise<number>((resolve) => {
    stream.once('exit', (code: number | null) => resolve((exitCode = code ?? exitCode)));
    socket.once('close', () => resolve(exitCode));
  });
  stream.once('close', () => client.end());
  const stderr = new StderrTail(stream.stderr);
  const failure = (): WnError | null =>
    exitCode === SSH_FAILURE_EXIT_CODE ? sshFailedError(target, stderr.text) : null;
  return { stdin: stream, stdout: stream, stderr, exited, failure };
}

export class RemoteProgram {
  private readonly output: AsyncIterator<Buffer>;
  /** Output that has arrived, but that `read` hasn't returned yet. */
  private rest: Buffer = Buffer.alloc(0);

  private constructor(
    private readonly streams: ProgramStreams,
    private readonly host: string,
  ) {
    streams.stdin.on('error', () => undefined);
    // Node.js drops the output of a program that has ended, unless somebody listens already.
    streams.stdout.on('readable', () => undefined);
    this.output = streams.stdout[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  }

  /**
   * `remoteLine` is the command for the shell over there, or the name of a subsystem. Throws `unreachable`
   * if there is no `ssh`. Other failures appear when something is read.
   */
  static async start(
    command: SystemSshSettings,
    target: SshTarget,
    remoteLine: string,
    isSubsystem = false,
  ): Promise<RemoteProgram> {
    if (isUserRefusedBySsh(command)) {
      const streams = await startBuiltIn(command, target, remoteLine, isSubsystem);
      return new RemoteProgram(streams, target.host);
    }
    const call = { line: remoteLine, flags: isSubsystem ? ['-s'] : [] };
    const session = await startSshSession(command, target, call);
    if (session !== null)
      return new RemoteProgram(streamsOf(session.process, session), target.host);
    throw new WnError('unreachable', `there is no program ${command.words[0]} here`, {
      safe: 'nothing was exchanged',
      hint: 'install OpenSSH, or name another program in WN_SSH_COMMAND',
    });
  }

  /** Starts a program on this machine instead. Errors call it `name`. */
  static async startHere(start: SshSpawnOptions, name: string): Promise<RemoteProgram> {
    const process = new SshProcess(start);
    const error = await process.started;
    if (error !== null) throw cannotRunSshError(start.words[0] ?? '', error, 'PATH');
    return new RemoteProgram(streamsOf(process), name);
  }

  write(bytes: Uint8Array): void {
    this.streams.stdin.write(bytes);
  }

  /**
   * Returns the next message of the output. `lengthOf` gives its length, or null while it is
   * incomplete. Throws `unreachable` if the program ends first.
   */
  async read(lengthOf: (output: Buffer) => number | null): Promise<Buffer> {
    for (;;) {
      const length = lengthOf(this.rest);
      if (length !== null) {
        const bytes = this.rest.subarray(0, length);
        this.rest = this.rest.subarray(length);
        return bytes;
      }
      const next = await this.output.next();
      if (next.done === true) throw await this.fault();
      this.rest = Buffer.concat([this.rest, next.value]);
    }
  }

  /**
   * Ends the input and returns the rest of the output, or gives it to `take` piece by piece. Throws
   * `unreachable` if the program failed.
   */
  async finish(take?: (piece: Buffer) => void): Promise<Buffer> {
    this.streams.stdin.end();
    const pieces: Buffer[] = [];
    const consume = take ?? ((piece: Buffer): unknown => pieces.push(piece));
    consume(this.rest);
    for (let next = await this.output.next(); next.done !== true; next = await this.output.next()) {
      consume(next.value);
    }
    if ((await this.streams.exited) !== 0) throw await this.fault();
    return Buffer.concat(pieces);
  }

  private async fault(): Promise<WnError> {
    const { host, streams } = this;
    await streams.exited;
    const failure = streams.failure();
    if (failure !== null) return failure;
    const stderr = streams.stderr.text;
    return new WnError(
      'unreachable',
      `${host} refuses${stderrSuffix(stderr) || ' without a word'}`,
      {
        safe: 'nothing is lost',
        hint: 'is the path right, and may this key read and write there?',
        details: { host, stderr },
      },
    );
  }
}
