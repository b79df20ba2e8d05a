/**
 * Handles Ctrl-C, SIGTERM, a closed terminal and a closed output pipe. Commands listen to `signal`
 * and end by themselves. They register clean-ups for temporary files and child processes. The
 * process is only killed if a command doesn't end in time.
 */
import { setMaxListeners } from 'node:events';
import type { Interruption, InterruptReason } from '../app/workspace/context.js';

/** The time that most commands get to end by themselves after an interruption. */
export const GRACE_MS = 2_000;
/** A command that doesn't listen for the interruption can only happen to end, so it gets less. */
const UNHEARD_GRACE_MS = 600;

export class ProcessInterruption implements Interruption {
  /** The time that the running command asks for, in milliseconds. */
  commandGraceMs = 0;
  /** Created for the first listener, because most commands end without one. */
  #controller: AbortController | undefined;
  #reason: InterruptReason | undefined;
  readonly #first = Promise.withResolvers<void>();
  #goesOnUnread = false;
  #diverted: ((reason: InterruptReason) => void) | null = null;
  readonly #cleanups = new Map<() => void | Promise<void>, number>();
  /** Resolves at the first interruption. */
  readonly happened = this.#first.promise;

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      // Each session of a server adds a listener, so many listeners aren't a leak.
      setMaxListeners(0, this.#controller.signal);
      if (this.#reason !== undefined) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  get reason(): InterruptReason | undefined {
    return this.#reason;
  }

  /** The longest time that the command or a clean-up asked for, in milliseconds. */
  get graceMs(): number {
    const graceMs = Math.max(this.commandGraceMs, ...this.#cleanups.values());
    const isHeard =
      this.#controller !== undefined || this.#cleanups.size > 0 || this.#reason === 'EPIPE';
    return isHeard || graceMs > GRACE_MS ? graceMs : Math.min(graceMs, UNHEARD_GRACE_MS);
  }

  /** True for a command that finishes its work after an interruption, as a worker does. */
  get hasLongGrace(): boolean {
    return this.graceMs > GRACE_MS || this.#diverted !== null;
  }

  /** False while the command has something to finish or to remove before it ends. */
  get mayDieAtOnce(): boolean {
    return !this.hasLongGrace && this.#cleanups.size === 0;
  }

  onInterrupt(cleanup: () => void | Promise<void>, graceMs = 0): () => void {
    this.#cleanups.set(cleanup, graceMs);
    return () => void this.#cleanups.delete(cleanup);
  }

  divert(receive: (reason: InterruptReason) => void): () => void {
    let first: InterruptReason | undefined;
    const diverted = (reason: InterruptReason): void => ((first ??= reason), receive(reason));
    this.#diverted = diverted;
    return () => {
      if (this.#diverted !== diverted) return;
      this.#diverted = null;
      if (first !== undefined) this.interrupt(first);
    };
  }

  ignoreClosedOutput(): void {
    this.#goesOnUnread = true;
  }

  interrupt(reason: InterruptReason): void {
    if (reason === 'EPIPE' && this.#goesOnUnread) return;
    if (this.#diverted !== null) return this.#diverted(reason);
    this.#reason ??= reason;
    this.#controller?.abort(reason);
    this.#first.resolve();
  }

  /** Runs all clean-ups once, even if some fail. */
  async cleanUp(): Promise<void> {
    const cleanups = [...this.#cleanups.keys()].reverse();
    this.#cleanups.clear();
    for (const cleanup of cleanups) {
      try {
        await cleanup();
      } catch {
        // The command has failed already; wn reports that error.
      }
    }
  }
}
