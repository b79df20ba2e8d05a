/** Asks running work to stop, and runs its clean-ups. */
export type InterruptReason = 'SIGINT' | 'SIGTERM' | 'SIGHUP' | 'EPIPE';

export interface Interruption {
  readonly signal: AbortSignal;
  readonly reason: InterruptReason | undefined;
  /**
   * Runs `cleanup` on an interruption, last registered first. Returns a function that unregisters
   * it. `graceMs` is the time that the command may need to end by itself before that.
   */
  onInterrupt(cleanup: () => void | Promise<void>, graceMs?: number): () => void;
  /** From now on, the program continues even if the reader of its output goes away. */
  ignoreClosedOutput(): void;
}
