/** Turns the signals of this process into its interruption, and ends a process that doesn't stop. */
import type { InterruptReason } from '../app/workspace/context.js';
import { EXIT } from '../core/errors.js';
import { SIGNAL_REPEAT_MS } from '../core/terminal.js';
import { SYSTEM } from '../node/system/current.js';
import type { ProcessContext } from './processContext.js';

type Signal = InterruptReason & NodeJS.Signals;

/** The time for the remaining clean-up after an interrupted command's own time is over. */
const CLEAN_UP_MS = 2_000;
const CALLER_CHECK_MS = 100;

/**
 * The first signal asks the command to end. The signal's default action follows at a second signal,
 * or if the process still runs when its time is over.
 */
export class SignalListener {
  /** Set once the exit code has to agree with a result that a signal can't take back. */
  keepsExitCode = false;
  /** The last signal that has counted. */
  #last: { readonly signal: Signal; readonly atMs: number } | null = null;

  constructor(private readonly context: ProcessContext) {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) this.#listen(signal);
    const { interruption } = context;
    void interruption.happened.then(() => {
      if (this.#last !== null) this.#dieWhenLate(this.#last.signal);
    });
  }

  /** A CI system may cancel a job by killing only its shell. The claim must then end with that shell. */
  listenAsClaim(): void {
    // A claim must be released. For other commands, Ctrl-\ stays the way to end them at once.
    this.#listen('SIGQUIT');
    // With a second listener, the first ignores SIGHUP.
    if (SYSTEM.programs.isUnderNohup()) process.on('SIGHUP', () => undefined);
    const wasCallerKilled = SYSTEM.programs.watchCallers();
    if (wasCallerKilled === null) return;
    let isOrphan = wasCallerKilled();
    const timer = setInterval(() => {
      if (this.#last !== null || this.context.interruption.reason !== undefined)
        clearInterval(timer);
      // One check later, so that a signal to the whole job arrives first.
      else if (isOrphan) process.emit('SIGTERM', 'SIGTERM');
      else isOrphan = wasCallerKilled();
    }, CALLER_CHECK_MS).unref();
  }

  #listen(signal: Signal): void {
    process.on(signal, () => this.#receive(signal));
  }

  #receive(signal: Signal): void {
    const { interruption, terminal, clock } = this.context;
    if (terminal?.borrower === 'program' && (signal === 'SIGINT' || signal === 'SIGQUIT')) return;
    // For an anchor, which has a listener of its own, SIGHUP means to reload its configuration.
    if (signal === 'SIGHUP' && process.listenerCount(signal) > 1) return;
    const atMs = clock.monotonicMs();
    if (this.#last !== null && atMs - this.#last.atMs < SIGNAL_REPEAT_MS) return;
    if (interruption.reason !== undefined) {
      // Closing a terminal can send several SIGHUPs, and a service manager sends one with SIGTERM.
      if (signal !== 'SIGHUP') this.#die(signal);
      return;
    }
    this.#last = { signal, atMs };
    if (!this.keepsExitCode) process.exitCode = EXIT.interrupted;
    interruption.interrupt(signal);
  }

  #dieWhenLate(signal: Signal): void {
    const { interruption } = this.context;
    setTimeout(() => this.#die(signal), interruption.graceMs + CLEAN_UP_MS).unref();
  }

  #die(signal: Signal): void {
    process.removeAllListeners(signal);
    // Runs clean-ups first, so that child processes don't outlive this one.
    void this.context.interruption.cleanUp().then(() => process.kill(process.pid, signal));
  }
}
