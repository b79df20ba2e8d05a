/** A process of the system's `ssh`, started when it is needed, or a little before. */
import type { ChildProcess, ChildProcessWithoutNullStreams } from 'node:child_process';
import { WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { nodeClock } from '../clock.js';
import { spawn, spawnSync } from '../system/childProcess.js';
import { SYSTEM } from '../system/current.js';
import { userAccount } from '../userAccount.js';

export interface SshProcess {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves to null once the process has started, or to the error that prevented the start. */
  readonly started: Promise<NodeJS.ErrnoException | null>;
  end(): void;
}

/** A command to start. */
export interface SshSpawnOptions {
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** The working directory; absent: this process's. */
  readonly cwd?: string;
  readonly env: Environment;
  /**
   * True if `ssh` may start an askpass program. `ssh` then gets its own process group, so that
   * `end` also closes an open prompt.
   */
  readonly mayAsk?: boolean;
}

export function startSsh({ words, cwd, env, mayAsk = false }: SshSpawnOptions): SshProcess {
  const [program = 'ssh', ...args] = words;
  const isGroup = mayAsk && SYSTEM.programs.hasProcessGroups;
  const stdio = ['pipe', 'pipe', 'pipe'] as const;
  const child = spawn(program, args, { stdio: [...stdio], env, cwd, detached: isGroup });
  const started = new Promise<NodeJS.ErrnoException | null>((resolve) => {
    child.once('error', resolve);
    child.once('spawn', () => resolve(null));
  });
  const end = (): void => {
    if (child.pid === undefined || hasEnded(child)) return;
    if (isGroup) process.kill(-child.pid);
    else child.kill();
  };
  return { child, started, end };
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
    hint: 'nothing was exchanged; add that user, or name no ssh command: wn then logs in by itself, with ssh-agent or the keys in $HOME/.ssh',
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
    this.process = startSsh(start);
  }

  /**
   * Returns the process if `start` is exactly the same command. For any other, returns null and
   * ends the process, since two logins could both ask the user something. Null, too, if the process
   * has ended, because its error output is lost.
   */
  take({ words }: SshSpawnOptions): SshProcess | null {
    const { process } = this;
    const isSame = JSON.stringify(words) === JSON.stringify(this.start.words);
    const isFresh = nodeClock.monotonicMs() - this.sinceMs < this.forMs;
    if (process === null || !isSame || !isFresh || hasEnded(process.child)) {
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

function hasEnded({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}
