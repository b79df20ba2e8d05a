/**
 * Runs one compiled module on a thread of its own, because a module waits for a step by blocking. It
 * gets recorded outcomes until it asks for a step without one.
 */
import type { Clock } from '../../../core/ports.js';
import { divergence } from '../divergence.js';
import { MODULE_TURN_MS_MAX, SCRIPT_OPEN_STEPS_MAX } from '../limits.js';
import type { Recorded, Start, Step, Turn } from '../types.js';
import type { ModuleEnd, Outcome } from './wasiHost.js';

/** What a module's thread reports. It blocks after a step that isn't a print. */
export type FromModule =
  | { readonly call: string; readonly args: readonly unknown[] }
  | { readonly end: ModuleEnd }
  | { readonly error: { readonly name: string; readonly message: string } };

export interface ModuleThread {
  /** Answers the step that the thread is blocked on. */
  readonly answer: (outcome: Outcome) => void;
  readonly end: () => void;
}

export type StartThread = (
  start: Omit<Start, 'records'>,
  hear: (message: FromModule) => void,
) => ModuleThread;

export class ModuleRun {
  private readonly thread: ModuleThread;
  private readonly open = new Map<number, Step>();
  private count = 0;
  private told = 0;
  /** The step that blocks the thread. */
  private blocked = 0;
  private end: Turn | null = null;
  private news: () => void = () => undefined;

  constructor(
    private readonly start: Start,
    private readonly clock: Clock,
    startThread: StartThread,
  ) {
    const { records: _records, ...rest } = start;
    this.thread = startThread(rest, (message) => this.hear(message));
  }

  /** Delivers outcomes, and waits until the module can't go on without another one. */
  async run(records: readonly Recorded[]): Promise<Turn> {
    for (const record of records) {
      const { step } = record;
      await this.until(() => this.open.has(step) || this.isAtRest());
      const diverged = divergence(record, this.open.get(step));
      if (diverged !== null) return diverged;
      this.open.delete(step);
      if (step !== this.blocked) continue;
      this.blocked = 0;
      this.thread.answer(record);
    }
    await this.until(() => this.isAtRest());
    const steps = [...this.open.values()];
    if (this.end !== null && steps.length === 0) return this.end;
    const fresh = steps.filter(({ step }) => step > this.told);
    this.told = this.count;
    return { state: 'waits', steps: fresh };
  }

  dispose(): void {
    this.thread.end();
  }

  private isAtRest(): boolean {
    return this.blocked > 0 || this.end !== null;
  }

  private async until(isSo: () => boolean): Promise<void> {
    if (isSo()) return;
    const cancel = this.clock.after(MODULE_TURN_MS_MAX, () => {
      this.thread.end();
      const message = `the module computed for ${MODULE_TURN_MS_MAX / 60_000} minutes without a step`;
      this.hear({ error: { name: 'ModuleTimeout', message } });
    });
    while (!isSo()) await new Promise<void>((resolve) => (this.news = resolve));
    cancel();
  }

  private hear(message: FromModule): void {
    if (this.end !== null) return;
    if ('call' in message) {
      this.count += 1;
      this.open.set(this.count, { step: this.count, ...message });
      if (message.call !== 'log') this.blocked = this.count;
      if (this.open.size > SCRIPT_OPEN_STEPS_MAX) {
        this.thread.end();
        const text = `the module printed more than ${SCRIPT_OPEN_STEPS_MAX} times between two steps`;
        this.end = { state: 'failed', error: { name: 'TooManySteps', message: text } };
      }
    } else {
      this.end = this.endOf(message);
    }
    this.news();
  }

  private endOf(message: Exclude<FromModule, Pick<Step, 'call'>>): Turn {
    if ('error' in message) return { state: 'failed', error: message.error };
    const { exit } = message.end;
    if (exit === 0) return { state: 'done', result: message.end };
    const text = `${this.start.program.entry} ended with exit code ${exit}`;
    return { state: 'failed', error: { name: 'CommandFailed', message: text } };
  }
}
