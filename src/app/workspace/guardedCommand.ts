/**
 * Runs a command that must not outlive its claim, or its time as a hook. Stops it with a signal, then
 * kills it with all processes that it started. To reach those processes, the command runs in its own
 * process group. At a terminal it stays in wn's group, because it needs Ctrl-C and input; then only
 * Linux shows which processes it has started. Windows has no signals, so there the command and its
 * processes are ended at once. The caller decides when the command must end.
 */
import type { ChildProcess, SpawnOptions } from 'node:child_process';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { WnError, safeAndNext, type ExitCode } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import type { Context } from './context.js';
import { spawn, spawnShell } from '../../node/system/childProcess.js';
import { withUmask } from '../../node/disk/umask.js';
import { SYSTEM } from '../../node/system/current.js';
import { GroupWitness, type StopSignal } from '../../node/system/groupWitness.js';
import type { GroupMember } from '../../node/system/operatingSystem.js';
import { killIfWnDies } from '../../node/system/watchdog.js';
import { deliverPendingSigint } from '../../node/breakOnSigint.js';
import { hasControllingTerminal } from '../../node/tty.js';

const POLL_MS = 50;
/** The time for the last output to arrive after the command has ended. */
const LAST_OUTPUT_MS = 1_000;

/** A line for the system's shell, with its standard input. */
export interface ShellCommand {
  readonly line: string;
  readonly input: Uint8Array;
}

interface GuardOptions {
  /** If given, the command doesn't get wn's input, and this receives its output. */
  readonly onOutput?: (output: Buffer) => void;
  /** Whether the command may open the terminal. By default it may, unless there is `onOutput`. */
  readonly sharesTerminal?: boolean;
  /** Called when `ended` settles. */
  readonly onEnd?: (() => void) | undefined;
  /** Needed for `passOn`. */
  readonly getsSignalsOfWn?: boolean;
}

/** Marks the processes of a command that has no process group of its own. */
const MARK_VARIABLE = 'WN_COMMAND_ID';
let startedCount = 0;

export class GuardedCommand {
  private readonly mark = `${process.pid}-${++startedCount}`;
  private readonly onOutput: GuardOptions['onOutput'];
  private readonly witness: GroupWitness | null;
  /** With `by a key`, wn only waits. With `by wn`, it kills the command when its time is over. */
  private stopping: 'by a key' | 'by wn' | null = null;
  private readonly hasProcessGroup: boolean;
  private child: ChildProcess | null = null;
  private readonly exit: Promise<ExitCode>;
  private readonly cancels: (() => void)[] = [];
  private isKilled = false;
  /** True once the command has ended. Processes that it left behind may then continue. */
  private isOver = false;

  constructor(
    private readonly context: Context,
    private readonly command: readonly string[] | ShellCommand,
    /** Additional environment variables. */
    extraEnv: Readonly<Record<string, string>>,
    {
      onOutput,
      onEnd,
      sharesTerminal = onOutput === undefined,
      getsSignalsOfWn = false,
    }: GuardOptions = {},
  ) {
    const { programs } = SYSTEM;
    this.onOutput = onOutput;
    if (onEnd !== undefined) this.cancels.push(onEnd);
    // Under nohup, a terminal that closes must not reach the command.
    const usesTerminal = sharesTerminal && hasControllingTerminal() && !programs.isUnderNohup();
    this.hasProcessGroup = programs.hasProcessGroups && !usesTerminal;
    const needsWitness = getsSignalsOfWn && usesTerminal && programs.hasProcessGroups;
    this.witness = needsWitness ? new GroupWitness(context.clock) : null;
    this.exit = new Promise((resolve, reject) => {
      this.child = withUmask(context.umask, () => this.start(extraEnv));
      this.child.once('error', reject);
      this.child.once('exit', (code, signal) => {
        const end = (): void => resolve(exitOf(code, signal));
        if (onOutput === undefined) return end();
        // A process that the command left behind may keep the output open for ever.
        const cancel = this.context.clock.after(LAST_OUTPUT_MS, end);
        this.child?.once('close', () => (cancel(), end()));
      });
      const { pid } = this.child;
      if (pid !== undefined) this.cancels.push(killIfWnDies(this.hasProcessGroup ? -pid : pid));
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
      // Ctrl-C may have ended the command before wn has noticed the key.
      deliverPendingSigint();
      while (this.stopping !== null && !this.isKilled && this.hasSurvivors()) {
        await sleep(this.context.clock, POLL_MS);
      }
      return exit;
    } catch (cause) {
      if (cause instanceof WnError) throw cause;
      const hint = safeAndNext(
        'nothing was run',
        'name a program that exists and that you may run',
      );
      const name = 'line' in this.command ? this.command.line : this.command[0];
      throw new WnError('failed', `${name} can’t be run`, { hint, cause });
    } finally {
      this.isOver = true;
      for (const cancel of this.cancels) cancel();
      this.witness?.close();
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
    this.send(signal);
    this.killAfter(withinMs);
  }

  /**
   * Like `stop`, for a signal that wn has got. A command in wn's process group may have got it, too,
   * and many programs abort without clean-up at a second one. With `waitsAfterKey`, there is no limit
   * after Ctrl-C, since the user can press it again.
   */
  passOn(
    signal: StopSignal,
    {
      withinMs,
      waitsAfterKey = false,
    }: { readonly withinMs: number; readonly waitsAfterKey?: boolean },
  ): void {
    this.stopping ??= 'by a key';
    const isKey = signal === 'SIGINT';
    const act = (hasGot: boolean): void => {
      if (!hasGot) this.stop(signal, withinMs);
      else if (!isKey || !waitsAfterKey) this.killAfter(withinMs);
    };
    // A console of Windows gives Ctrl-C to all its programs.
    if (this.witness === null) act(isKey && !this.hasProcessGroup);
    else void this.witness.hasGroupGot(signal).then(act);
  }

  private killAfter(withinMs: number): void {
    if (this.isOver) return;
    this.stopping = 'by wn';
    this.cancels.push(this.context.clock.after(withinMs, () => this.kill()));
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
      env: { ...env, ...extraEnv, ...(!this.hasProcessGroup && { [MARK_VARIABLE]: this.mark }) },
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

  /** Returns false if no process could receive the signal. */
  private send(signal: NodeJS.Signals | 0): boolean {
    const { pid, exitCode = null, signalCode = null } = this.child ?? {};
    if (this.isOver || pid === undefined) return false;
    if (this.hasProcessGroup) return trySignal(-pid, signal);
    const pids = new Set(this.markedProcesses().map((member) => member.pid));
    if (exitCode === null && signalCode === null) pids.add(pid);
    return [...pids].filter((each) => trySignal(each, signal)).length > 0;
  }

  private hasSurvivors(): boolean {
    if (this.hasProcessGroup)
      return this.send(0) && SYSTEM.programs.hasLiveProcess(this.child?.pid ?? 0);
    // What a script starts with `&` ignores Ctrl-C, so wn would wait for ever.
    return this.markedProcesses().some(
      ({ ignoresSigint }) => this.stopping === 'by wn' || !ignoresSigint,
    );
  }

  private markedProcesses(): readonly GroupMember[] {
    return SYSTEM.programs.groupMembersWith(`${MARK_VARIABLE}=${this.mark}`);
  }
}

function trySignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    SYSTEM.programs.signal(pid, signal);
    return true;
  } catch {
    return false;
  }
}

/** The exit code that a shell would report: 128 plus the signal's number for a killed command. */
function exitOf(code: number | null, signal: NodeJS.Signals | null): ExitCode {
  return (code ?? 128 + (signal === null ? 0 : constants.signals[signal])) as ExitCode;
}
