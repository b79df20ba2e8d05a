/** A process of the system's `ssh`, started when it is needed, or a little before. */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Socket } from 'node:net';
import { tryOr, WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { waitAtMost } from '../../core/retry.js';
import { beforeExit } from '../beforeExit.js';
import { nodeClock } from '../clock.js';
import { spawn, spawnSync } from '../system/childProcess.js';
import { SYSTEM } from '../system/current.js';
import { userAccount } from '../userAccount.js';
import type { ProxyLog } from './proxyLog.js';
import { StderrTail } from './remoteCommand.js';
import { SSH_FAILURE_EXIT_CODE } from './sshFailures.js';

/** Time to receive the last output of a process that has ended. */
const FINAL_OUTPUT_MS = 200;

/** A command to start. */
export interface SshSpawnOptions {
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** The working directory; absent: this process's. */
  readonly cwd?: string | undefined;
  readonly env: Environment;
  /**
   * True if the process may ask at the terminal. Any other runs without one, so that not even a jump
   * host can ask, and Ctrl-C doesn't end a session that must still release a claim.
   */
  readonly mayPrompt?: boolean;
  /** Counts as part of standard error. */
  readonly proxyLog?: Pick<ProxyLog, 'follow'> | null | undefined;
}

export class SshProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves to null once the process has started, or to the error that prevented the start. */
  readonly started: Promise<NodeJS.ErrnoException | null>;
  /** Resolves once the process has ended, and its last words have arrived. */
  readonly ended: Promise<void>;
  /** Resolves at the first output of the program over there, or else like `ended`. */
  readonly answered: Promise<void>;
  readonly stderr: StderrTail;
  /** Why wn has ended the process, if it has. */
  endedFor: WnError | null = null;
  private readonly isGroup: boolean;

  constructor({ words, cwd, env, mayPrompt = false, proxyLog }: SshSpawnOptions) {
    const [program = 'ssh', ...args] = words;
    this.isGroup = !mayPrompt && SYSTEM.programs.hasProcessGroups;
    const child = spawn(program, args, { stdio: 'pipe', env, cwd, detached: this.isGroup });
    this.child = child;
    this.started = new Promise((resolve) => {
      child.on('error', resolve).once('spawn', () => resolve(null));
    });
    const closed = new Promise<void>((resolve) => child.once('close', () => resolve()));
    // A shared login may keep standard error open after `ssh` has ended.
    const exited = new Promise((resolve) => child.once('exit', resolve));
    const drained = exited.then(() => waitAtMost(nodeClock, FINAL_OUTPUT_MS, closed));
    const endLog = proxyLog?.follow((bytes) => child.stderr.emit('data', bytes));
    // Without a terminal, the proxies can't ask, and end with their connection.
    const hasProxiesToEnd = (): boolean => mayPrompt && child.exitCode !== 0 && !this.hasAnswered;
    this.ended = Promise.race([closed, drained]).then(() => endLog?.(hasProxiesToEnd()));
    this.answered = new Promise((resolve) => {
      child.stdout.once('readable', () => this.hasAnswered && resolve());
      void this.ended.then(resolve);
    });
    child.stdin.on('error', () => undefined);
    this.stderr = new StderrTail(child.stderr);
    // A login that hangs wouldn't notice that wn has gone.
    const forget = beforeExit(async () => (this.end(), endLog?.(hasProxiesToEnd())));
    void this.answered.then(forget).then(() => endLog?.(false));
  }

  get receivedBytes(): number {
    return (this.child.stdout as Socket).bytesRead;
  }

  get hasAnswered(): boolean {
    return this.receivedBytes > 0;
  }

  get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  /** Also ends an askpass program or a proxy that the process has started. */
  end(reason: WnError | null = null): void {
    const { pid } = this.child;
    if (pid === undefined || this.hasEnded) return;
    this.endedFor ??= reason;
    tryOr(false, () => (this.isGroup ? process.kill(-pid) : this.child.kill()));
  }

  /** Sets whether the running `ssh` keeps this process from exiting. */
  setKeepsAlive(keeps: boolean): void {
    const { child } = this;
    for (const each of [child, child.stdout, child.stderr] as readonly (ChildProcess | Socket)[]) {
      if (keeps) each.ref();
      else each.unref();
    }
  }
}

/**
 * Whether the built-in client must replace OpenSSH, which doesn't run for a user without an entry in
 * the user database. Throws `unreachable` if the user has named a command, since its options would
 * be lost.
 */
export function isUserRefusedBySsh({ words, cwd, env }: SshSpawnOptions): boolean {
  const [program = 'ssh'] = words;
  if (!/(?:^|\/)ssh$/.test(program) || userAccount() !== null) return false;
  // OpenSSH looks the user up before it reads its arguments.
  const { stderr } = spawnSync(program, ['-V'], { env, cwd, encoding: 'utf8' });
  if (!/No user exists for uid/.test(stderr ?? '')) return false;
  if (program === 'ssh' && words.length === 1) return true;
  const user = process.geteuid?.();
  throw new WnError('unreachable', `ssh doesn’t run for user ${user}, who isn’t in /etc/passwd`, {
    safe: 'nothing was exchanged',
    hint: 'add that user, or name no ssh command: wn then logs in by itself, with ssh-agent or the keys in $HOME/.ssh',
  });
}

/** An `ssh` process that is started in advance, so that its login overlaps other work. */
export class PrestartedSsh {
  private process: SshProcess | null;
  private readonly sinceMs = nodeClock.monotonicMs();

  /** `forMs`: how long the process stays usable, since the remote side drops a silent caller. */
  constructor(
    private readonly start: SshSpawnOptions,
    private readonly forMs: number,
  ) {
    this.process = new SshProcess(start);
  }

  /**
   * Returns the process if `start` is exactly the same command. For any other, returns null and
   * ends the process. Null, too, if the process has ended, because a channel can't
   * start on closed streams. A login that has failed is returned, so that it isn't made twice.
   */
  take({ words }: SshSpawnOptions): SshProcess | null {
    const { process } = this;
    const isSame = JSON.stringify(words) === JSON.stringify(this.start.words);
    const isFresh = nodeClock.monotonicMs() - this.sinceMs < this.forMs;
    const hasFailed = process?.child.exitCode === SSH_FAILURE_EXIT_CODE;
    if (process === null || !isSame || !isFresh || (process.hasEnded && !hasFailed)) {
      this.letGo();
      return null;
    }
    this.process = null;
    return process;
  }

  /** Ends the process if nobody has taken it. */
  letGo(): void {
    this.process?.end();
    this.process = null;
  }
}
