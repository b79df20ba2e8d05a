/** The terminal of this process: who has it, and who waits for it. */
import type { ProgramEnding, TerminalBorrower, TerminalPort } from '../core/terminal.js';
import { deliverPendingSigint } from '../node/breakOnSigint.js';
import { nodeClock } from '../node/clock.js';
import type { CommandProgress } from './progress.js';

const KEY_SIGNALS = ['SIGINT', 'SIGQUIT'] as const;

export class ProcessTerminal implements TerminalPort {
  borrower: TerminalBorrower | null = null;
  /** Resolves when the last borrower in the queue has given the terminal back. */
  #free: Promise<void> = Promise.resolve();
  #earlierQuestionsMs = 0;
  #lentAtMs = 0;

  constructor(private readonly progress: Pick<CommandProgress, 'hide'>) {}

  get questionMs(): number {
    const openMs = this.borrower === 'question' ? nodeClock.monotonicMs() - this.#lentAtMs : 0;
    return this.#earlierQuestionsMs + openMs;
  }

  async lend(borrower: TerminalBorrower): Promise<(ending?: ProgramEnding) => void> {
    const earlier = this.#free;
    const { promise, resolve: letNextIn } = Promise.withResolvers<void>();
    this.#free = promise;
    await earlier;
    // An earlier Ctrl-C was meant for wn.
    deliverPendingSigint();
    this.borrower = borrower;
    this.#lentAtMs = nodeClock.monotonicMs();
    const showProgress = this.progress.hide();
    // `SignalListener` ignores the keys while a program has the terminal.
    let wasKeyPressed = false;
    const noteKey = (): void => void (wasKeyPressed = true);
    const keys = borrower === 'program' ? KEY_SIGNALS : [];
    for (const signal of keys) process.on(signal, noteKey);
    let isLent = true;
    return (ending) => {
      if (!isLent) return;
      isLent = false;
      deliverPendingSigint();
      for (const signal of keys) process.off(signal, noteKey);
      this.#earlierQuestionsMs = this.questionMs;
      this.borrower = null;
      showProgress();
      letNextIn();
      if (ending === 'by key' || (ending === 'failed' && wasKeyPressed))
        process.emit('SIGINT', 'SIGINT');
    };
  }
}
