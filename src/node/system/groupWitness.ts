/**
 * Finds out whether a signal went to this process alone, as from `kill`, or to its whole process
 * group, as from Ctrl-C and `timeout`. Node.js doesn't say who has sent a signal. So a small shell
 * waits in the same group, and prints each signal that it gets.
 */
import type { ChildProcess } from 'node:child_process';
import type { Clock } from '../../core/ports.js';
import { SIGNAL_REPEAT_MS } from '../../core/terminal.js';
import { spawn } from './childProcess.js';

export type StopSignal = 'SIGINT' | 'SIGTERM';

/** A trap makes `read` fail, as the end of the input does when this process dies. */
const SCRIPT = `trap '' HUP QUIT
trap 'echo SIGINT; again=1' INT
trap 'echo SIGTERM; again=1' TERM
again=1; while [ "$again" ]; do again=; read line; done`;

export class GroupWitness {
  private readonly shell: ChildProcess;
  private readonly seenMs = new Map<string, number>();
  private readonly waiters = new Set<() => void>();

  constructor(private readonly clock: Clock) {
    this.shell = spawn('/bin/sh', ['-c', SCRIPT], { stdio: ['pipe', 'pipe', 'ignore'] });
    this.shell.on('error', () => undefined);
    this.shell.stdout?.on('data', (lines: Buffer) => this.see(lines.toString().split('\n')));
    // The signal may come before the traps are set.
    this.shell.on('exit', (_code, signal) => this.see([signal ?? '']));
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
    this.shell.kill('SIGKILL');
  }

  private see(signals: readonly string[]): void {
    for (const signal of signals) this.seenMs.set(signal, this.clock.monotonicMs());
    for (const look of this.waiters) look();
  }
}
