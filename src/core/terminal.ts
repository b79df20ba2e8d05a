/**
 * The port through which one borrower at a time gets the terminal. Progress is shown only while
 * nobody has it.
 */

/**
 * - `question`: a prompt of wn, or of a program that logs in. Ctrl-C interrupts wn.
 * - `program`: an editor, a pager, a merge tool or a hook. Ctrl-C and Ctrl-\ belong to it alone.
 * - `claimed command`: Ctrl-C reaches the command, and also interrupts wn.
 */
export type TerminalBorrower = 'question' | 'program' | 'claimed command';

export interface TerminalPort {
  /** Null while the terminal is free. */
  readonly borrower: TerminalBorrower | null;
  /**
   * Waits for all earlier borrowers, so a borrower must not call it again. Returns the function that
   * gives the terminal back, which may be called twice.
   */
  lend(borrower: TerminalBorrower): Promise<() => void>;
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
): Promise<T> {
  const giveBack = await terminal?.lend(borrower);
  try {
    return await work();
  } finally {
    giveBack?.();
  }
}

/** False while a program has the terminal. It may run for hours, or wait for the one who asks. */
export function canAskNow({ canAsk, terminal }: TerminalAccess): boolean {
  return canAsk && (terminal?.borrower ?? 'question') === 'question';
}
