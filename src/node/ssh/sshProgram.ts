/** Runs a program other than `wn` on another host by SSH, and speaks with it. */
import type { Readable, Writable } from 'node:stream';
import { WnError } from '../../core/errors.js';
import { ASKPASS_MS } from '../../core/limits.js';
import { stderrSuffix, StderrTail } from './remoteCommand.js';
import {
  isUserRefusedBySsh,
  startSsh,
  type SshProcess,
  type SshSpawnOptions,
} from './sshProcess.js';
import {
  cannotRunSshError,
  isOpenSsh,
  SSH_FAILURE_EXIT_CODE,
  sshFailedError,
  buildSshSpawnOptions,
  type SystemSshSettings,
  type SshTarget,
  unansweredPromptError,
} from './systemSsh.js';

/** So that `ssh` notices a network that is gone. */
const ALIVE = ['-o', 'ServerAliveInterval=15', '-o', 'ServerAliveCountMax=3'];

/** The streams of a running program, from an `ssh` process or from the built-in client. */
interface ProgramStreams {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
  /** Resolves to the exit code, or to null if a signal has ended `ssh`. */
  readonly exited: Promise<number | null>;
}

function streamsOf({ child }: SshProcess): ProgramStreams {
  const { stdin, stdout, stderr } = child;
  return { stdin, stdout, stderr, exited: new Promise((resolve) => child.once('exit', resolve)) };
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
  const exited = new Promise<number>((resolve) => {
    stream.once('exit', (code: number | null) => resolve(code ?? SSH_FAILURE_EXIT_CODE));
    socket.once('close', () => resolve(SSH_FAILURE_EXIT_CODE));
  });
  stream.once('close', () => client.end());
  return { stdin: stream, stdout: stream, stderr: stream.stderr, exited };
}

export class RemoteProgram {
  private readonly stderr = new StderrTail();
  private readonly output: AsyncIterator<Buffer>;
  /** Output that has arrived, but that `read` hasn't returned yet. */
  private rest: Buffer = Buffer.alloc(0);

  private constructor(
    private readonly streams: ProgramStreams,
    private readonly target: SshTarget,
    private readonly setting?: string,
  ) {
    streams.stderr.on('data', (bytes: Buffer) => this.stderr.append(bytes));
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
    const alive = isOpenSsh(command) ? ALIVE : [];
    const more = isSubsystem ? ['-s', ...alive] : alive;
    const start = buildSshSpawnOptions(command, target, remoteLine, more);
    if (isUserRefusedBySsh(command)) {
      const streams = await startBuiltIn(command, target, remoteLine, isSubsystem);
      return new RemoteProgram(streams, target);
    }
    const process = startSsh(start);
    const error = await process.started;
    if (error === null) {
      const program = new RemoteProgram(streamsOf(process), target, command.setting);
      if (start.mayAsk === true) program.expectAnswer(process, command.askpassMs ?? ASKPASS_MS);
      return program;
    }
    if (error.code !== 'ENOENT' || command.setting !== undefined)
      throw cannotRunSshError(start.words[0] ?? '', error, command.setting);
    throw new WnError('unreachable', `there is no program ${start.words[0]} here`, {
      hint: 'nothing was exchanged; install OpenSSH, or name another program in WN_SSH_COMMAND',
    });
  }

  /** Starts a program on this machine instead. Errors call it `name`. */
  static async startHere(start: SshSpawnOptions, name: string): Promise<RemoteProgram> {
    const process = startSsh(start);
    const error = await process.started;
    if (error !== null) throw cannotRunSshError(start.words[0] ?? '', error, 'PATH');
    return new RemoteProgram(streamsOf(process), { user: null, host: name, port: null });
  }

  /**
   * Ends the program after `ms` without output, as when it waits for a prompt that nobody answers.
   */
  private expectAnswer(process: SshProcess, ms: number): void {
    const timer = setTimeout(() => process.end(), ms).unref();
    this.streams.stdout.once('readable', () => clearTimeout(timer));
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
    const exitCode = await this.streams.exited;
    const { host } = this.target;
    const stderr = this.stderr.text;
    if (exitCode === null) return unansweredPromptError(this.target);
    if (exitCode === SSH_FAILURE_EXIT_CODE)
      return sshFailedError(this.target, stderr, this.setting);
    return new WnError(
      'unreachable',
      `${host} refuses${stderrSuffix(stderr) || ' without a word'}`,
      {
        hint: 'nothing is lost; is the path right, and may this key read and write there?',
        details: { host, stderr },
      },
    );
  }
}
