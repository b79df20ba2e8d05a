/** Ways to learn that something has happened: by a callback, by a promise, or from a signal. */

export class Listeners<Args extends readonly unknown[] = []> {
  private readonly all = new Set<(...args: Args) => void>();

  /** Returns a function that removes the listener. Needs no `this`, so a class can offer it as its own. */
  readonly add = (listener: (...args: Args) => void): (() => void) => {
    this.all.add(listener);
    return () => void this.all.delete(listener);
  };

  get size(): number {
    return this.all.size;
  }

  notify(...args: Args): void {
    for (const listener of this.all) listener(...args);
  }
}

/** For loops of the form `while (!condition) await waiters.wait()`. */
export class Waiters {
  private readonly waiting: (() => void)[] = [];

  wait(): Promise<void> {
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  wakeAll(): void {
    for (const wake of this.waiting.splice(0)) wake();
  }
}

/** Calls `listener` if `signal` is aborted from now on. Returns a function that removes it. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  signal?.addEventListener('abort', listener);
  return () => signal?.removeEventListener('abort', listener);
}

/** Like `onAbort`, but calls `listener` at once if `signal` is aborted already. */
export function whenAborted(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted === true) listener();
  return onAbort(signal, listener);
}
