/**
 * Finds out whether a signal went to this process alone, as from `kill`, or to its whole process
 * group, as from Ctrl-C and `timeout`. Node.js doesn't say who has sent a signal. So a small shell
 * waits in the same group, and the signal that ends it is one that the group has got.
 */
import type { ChildProcess } from 'node:child_process';
import type { Clock } from '../../core/ports.js';
import { SIGNAL_REPEAT_MS } from '../../core/terminal.js';
import { spawn } from './childProcess.js';

export type StopSignal = 'SIGINT' | 'SIGTERM';

/**
 * The input ends when this process dies. Traps can't report the signals: if one arrives just before
 * `read` begins, dash runs its trap only after that `read`.
 */
const SCRIPT = `trap '' HUP QUIT; read line`;

export class GroupWitness {
  /** Null after `close`. */
  private shell: ChildProcess | null;
  private readonly seenMs = new Map<string, number>();
  private readonly waiters = new Set<() => void>();

  constructor(private readonly clock: Clock) {
    this.shell = this.start();
  }

  /** Call it when this process gets the signal. `timeout` signals the group a moment later. */
  hasGroupGot(signal: StopSignal): Promise<boolean> {
    const sinceMs = this.clock.monotonicMs() - SIGNAL_REPEAT_MS;
    return new Promise((resolve) => {
      const end = (hasGot: boolean): void => (cancel(), this.waiters.delete(look), resolve(hasGot));
      const look = (): void => {
        if ((this.seenMs.get(signal) ?? -Infinity) > sinceMs) end(true);
      };
      const cancel = this.clock.after(SIGNAL_REPEAT_MS, () => end(false));
      this.waiters.add(look);
      look();
    });
  }

  close(): void {
    this.shell?.kill('SIGKILL');
    this.shell = null;
  }

  private start(): ChildProcess {
    return spawn('/bin/sh', ['-c', SCRIPT], { stdio: ['pipe', 'ignore', 'ignore'] })
      .on('error', () => undefined)
      .on('exit', (_code, signal) => this.see(signal));
  }

  private see(signal: NodeJS.Signals | null): void {
    if (signal === null || this.shell === null) return;
    this.seenMs.set(signal, this.clock.monotonicMs());
    this.shell = this.start();
    for (const look of this.waiters) look();
  }
}
