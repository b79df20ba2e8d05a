/** The terminal of this process: who has it, and who waits for it. */
import type { TerminalBorrower, TerminalPort } from '../core/terminal.js';
import { deliverPendingSigint } from '../node/breakOnSigint.js';
import type { CommandProgress } from './progress.js';

export class ProcessTerminal implements TerminalPort {
  borrower: TerminalBorrower | null = null;
  /** Resolves when the last borrower in the queue has given the terminal back. */
  #free: Promise<void> = Promise.resolve();

  constructor(private readonly progress: Pick<CommandProgress, 'hide'>) {}

  async lend(borrower: TerminalBorrower): Promise<() => void> {
    const earlier = this.#free;
    let letNextIn: () => void;
    this.#free = new Promise((resolve) => (letNextIn = resolve));
    await earlier;
    // An earlier Ctrl-C was meant for wn.
    deliverPendingSigint();
    this.borrower = borrower;
    const showProgress = this.progress.hide();
    // `listenToSignals` looks at the borrower. Most commands have no listener for Ctrl-\.
    const ignore = (): void => undefined;
    if (borrower === 'program') process.on('SIGQUIT', ignore);
    let isLent = true;
    return () => {
      if (!isLent) return;
      isLent = false;
      deliverPendingSigint();
      process.off('SIGQUIT', ignore);
      this.borrower = null;
      showProgress();
      letNextIn();
    };
  }
}
