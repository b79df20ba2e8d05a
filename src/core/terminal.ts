/**
 * The port through which one borrower at a time gets the terminal. Progress is shown only while
 * nobody has it.
 */
import type { Clock } from './ports.js';

/**
 * - `question`: a prompt of wn, or of a program that logs in. Ctrl-C interrupts wn.
 * - `program`: an editor, a pager, a merge tool or a hook. Ctrl-C and Ctrl-\ belong to it alone.
 * - `claimed command`: Ctrl-C reaches the command, and also interrupts wn.
 */
export type TerminalBorrower = 'question' | 'program' | 'claimed command';

/**
 * Signals within this time count as one. `timeout` signals a program and then its process group, and
 * `npm` and `sudo` pass on a signal that the program has got already.
 */
export const SIGNAL_REPEAT_MS = 750;

/**
 * What the end of a program means for wn.
 * - `by key`: Ctrl-C or Ctrl-\ has ended it. As in Git, wn is then interrupted. It doesn't wait for
 *   its own copy of the signal, which may come later than the news of the end.
 * - `failed`: wn is interrupted if one of these keys was pressed while the program ran.
 */
export type ProgramEnding = 'by key' | 'failed';

export interface TerminalPort {
  /** Null while the terminal is free. */
  readonly borrower: TerminalBorrower | null;
  /** The time for which questions have had the terminal so far, an open one included. */
  readonly questionMs: number;
  /**
   * Waits for all earlier borrowers, so a borrower must not call it again. Returns the function that
   * gives the terminal back, which may be called twice.
   */
  lend(borrower: TerminalBorrower): Promise<(ending?: ProgramEnding) => void>;
}

/** The part of a context that says whether and where the user can be asked. */
export interface TerminalAccess {
  /**
   * True if wn, or a program that it starts, may ask for a secret on the controlling terminal. As in
   * Git, that also holds with pipes and `--json`. False in CI, schedules and background jobs.
   */
  readonly canAsk: boolean;
  /** Absent where nothing else could use the terminal, as in the library. */
  readonly terminal?: TerminalPort | undefined;
}

export async function withTerminal<T>(
  { terminal }: Pick<TerminalAccess, 'terminal'>,
  borrower: TerminalBorrower,
  work: () => Promise<T>,
  endingOf?: (result: T) => ProgramEnding | undefined,
): Promise<T> {
  const giveBack = await terminal?.lend(borrower);
  try {
    const result = await work();
    giveBack?.(endingOf?.(result));
    return result;
  } finally {
    giveBack?.();
  }
}

/**
 * A clock that stands still during a question, so that a time limit doesn't count the user's typing.
 * Never measure a lease with it.
 */
export function timeLimitClock({
  clock,
  terminal,
}: Pick<TerminalAccess, 'terminal'> & { readonly clock: Clock }): Clock {
  if (terminal === undefined) return clock;
  const monotonicMs = (): number => clock.monotonicMs() - terminal.questionMs;
  return {
    wallMs: () => clock.wallMs(),
    monotonicMs,
    after(delayMs, run) {
      const dueMs = monotonicMs() + delayMs;
      const check = (): void => {
        const leftMs = dueMs - monotonicMs();
        if (leftMs < 1) run();
        else cancel = clock.after(leftMs, check);
      };
      let cancel = clock.after(delayMs, check);
      return () => cancel();
    },
  };
}

/** False while a program has the terminal. It may run for hours, or wait for the one who asks. */
export function canAskNow({ canAsk, terminal }: TerminalAccess): boolean {
  return canAsk && (terminal?.borrower ?? 'question') === 'question';
}

/** A shell reports 130 or 131 for a program that Ctrl-C or Ctrl-\ has ended. */
export function endingByKey(exit: number | null): ProgramEnding | undefined {
  return exit === 130 || exit === 131 ? 'by key' : undefined;
}
