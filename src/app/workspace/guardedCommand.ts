/**
 * Runs a command that must not outlive its claim, or its time as a hook. Stops it with a signal, then kills it with all
 * processes that it started. To reach those processes, the command runs in its own process group.
 * At a terminal it stays in wn's process group, because it needs Ctrl-C and input; then only the
 * command itself gets signals. Windows has no signals, so there the command and its processes are
 * ended at once. The caller decides when the command must end.
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { WnError, type ExitCode } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import type { Context } from './context.js';
import { spawn, spawnShell } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';

const POLL_MS = 50;
/** The time for the last output to arrive after the command has ended. */
const LAST_OUTPUT_MS = 1_000;

/** A line for the system's shell, with its standard input. */
export interface ShellCommand {
  readonly line: string;
  readonly input: Uint8Array;
}

export class GuardedCommand {
  private readonly hasProcessGroup: boolean;
  private child: ChildProcess | null = null;
  private readonly exit: Promise<ExitCode>;
  private watchdog: ChildProcess | null = null;
  private readonly cancels: (() => void)[] = [];
  private isKilled = false;
  /** True once the command has ended. Processes that it left behind may then continue. */
  private isOver = false;

  constructor(
    private readonly context: Context,
    private readonly command: readonly string[] | ShellCommand,
    /** Additional environment variables. */
    extraEnv: Readonly<Record<string, string>>,
    /** If given, the command doesn't get wn's input, and this receives its output. */
    private readonly onOutput?: (output: Buffer) => void,
  ) {
    const { programs } = SYSTEM;
    // Under nohup, a terminal that closes must not reach the command.
    const usesTerminal = onOutput === undefined && hasTerminal() && !programs.isUnderNohup();
    this.hasProcessGroup = programs.hasProcessGroups && !usesTerminal;
    this.exit = new Promise((resolve, reject) => {
      this.child = this.start(extraEnv);
      this.child.once('error', reject);
      this.child.once('exit', (code, signal) => {
        const end = (): void => resolve(exitOf(code, signal));
        if (onOutput === undefined) return end();
        // A process that the command left behind may keep the output open for ever.
        const cancel = this.context.clock.after(LAST_OUTPUT_MS, end);
        this.child?.once('close', () => (cancel(), end()));
      });
      if (this.child.pid !== undefined) this.watchdog = this.startWatchdog(this.child.pid);
    });
  }

  /**
   * Returns the command's exit code. If the command was told to end, waits until its child
   * processes have ended, too. If it ended by itself, its child processes, such as a server, may
   * continue. Throws `failed` if the command can't be started, and `usage` for arguments that
   * the system can't pass to it.
   */
  async ended(): Promise<ExitCode> {
    try {
      const exit = await this.exit;
      while (this.cancels.length > 0 && !this.isKilled && this.hasSurvivors()) {
        await sleep(this.context.clock, POLL_MS);
      }
      return exit;
    } catch (cause) {
      if (cause instanceof WnError) throw cause;
      const hint = 'nothing was run; name a program that exists and that you may run';
      const name = 'line' in this.command ? this.command.line : this.command[0];
      throw new WnError('failed', `${name} can’t be run`, { hint, cause });
    } finally {
      this.isOver = true;
      for (const cancel of this.cancels) cancel();
      this.watchdog?.kill('SIGKILL');
      // A server that the command has started must not keep this process alive by its output.
      for (const from of [this.child?.stdout, this.child?.stderr]) (from as Socket | null)?.unref();
    }
  }

  /**
   * Sends a signal, and kills the command after `withinMs`. If called several times, the earliest
   * limit applies.
   */
  stop(signal: NodeJS.Signals, withinMs: number): void {
    if (this.isOver) return;
    const { clock } = this.context;
    // Ctrl-C at a terminal has already reached the command. Many programs abort without clean-up at
    // a second signal, so this waits before it sends SIGTERM.
    const waitMs = signal === 'SIGINT' && !this.hasProcessGroup ? withinMs / 2 : 0;
    if (waitMs === 0) this.send(signal);
    else this.cancels.push(clock.after(waitMs, () => void this.send('SIGTERM')));
    this.cancels.push(clock.after(withinMs, () => this.kill()));
  }

  kill(): void {
    this.isKilled = true;
    this.send('SIGKILL');
  }

  private start(extraEnv: Readonly<Record<string, string>>): ChildProcess {
    const { cwd, env, json, inBatch } = this.context;
    const { command, onOutput } = this;
    const options: SpawnOptions = {
      cwd,
      env: { ...env, ...extraEnv },
      // A batch's standard input holds its next lines. With --json, standard output is reserved for
      // wn's own document.
      stdio:
        onOutput === undefined
          ? [inBatch ? 'ignore' : 'inherit', json ? 2 : 'inherit', 'inherit']
          : ['line' in command ? 'pipe' : 'ignore', 'pipe', 'pipe'],
      detached: this.hasProcessGroup,
    };
    const child =
      'line' in command
        ? spawnShell(command.line, extraEnv, options)
        : spawn(command[0] ?? '', command.slice(1), options);
    // The command needn't read its input.
    if ('line' in command) child.stdin?.on('error', () => undefined).end(command.input);
    if (onOutput !== undefined)
      for (const from of [child.stdout, child.stderr]) from?.on('data', onOutput);
    return child;
  }

  /** Starts a process that kills the command if `wn` is killed, which closes a pipe to it. */
  private startWatchdog(pid: number): ChildProcess | null {
    const [program, ...args] =
      SYSTEM.programs.watchdogCommand(this.hasProcessGroup ? -pid : pid) ?? [];
    if (program === undefined) return null;
    const watchdog = spawn(program, args, {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
    watchdog.on('error', () => undefined);
    watchdog.unref();
    return watchdog;
  }

  /** Returns false if no process could receive the signal. */
  private send(signal: NodeJS.Signals | 0): boolean {
    const { pid, exitCode = null, signalCode = null } = this.child ?? {};
    const hasEnded = exitCode !== null || signalCode !== null;
    if (this.isOver || pid === undefined || (hasEnded && !this.hasProcessGroup)) return false;
    try {
      SYSTEM.programs.signal(this.hasProcessGroup ? -pid : pid, signal);
      return true;
    } catch {
      return false;
    }
  }

  private hasSurvivors(): boolean {
    return this.send(0) && SYSTEM.programs.hasLiveProcess(this.child?.pid ?? 0);
  }
}

/** True if there is a controlling terminal, even if standard input and output are redirected. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/** The exit code that a shell would report: 128 plus the signal's number for a killed command. */
function exitOf(code: number | null, signal: NodeJS.Signals | null): ExitCode {
  return (code ?? 128 + (signal === null ? 0 : constants.signals[signal])) as ExitCode;
}
