/**
 * Runs one WebAssembly module. It needs a thread of its own, because it blocks while it waits for a
 * step. A replay feeds it recorded outcomes until it asks for a step that has none.
 */
import type { Clock } from '../../../core/ports.js';
import { findDivergence } from '../divergence.js';
import { lastPrints } from '../lastPrints.js';
import {
  MODULE_COMPUTE_MS_MAX,
  MODULE_PRINT_CHARS_MIN,
  SCRIPT_PENDING_STEPS_MAX,
} from '../limits.js';
import type { RecordedStep, ExecutionInput, Step, ExecutionState } from '../engine.js';
import type { Scratch } from '../fileContent.js';
import { contentOfPages, storeFiles } from './pages.js';
import { UnflushedText } from './unflushedText.js';
import type { ModuleExit, ModuleStart, StepOutcome } from './wasiHost.js';

/** A message from a module's thread. After asking for any step but `log`, the thread blocks. */
export type MessageFromModule =
  | { readonly call: string; readonly args: readonly unknown[] }
  | { readonly end: ModuleExit }
  | { readonly error: { readonly name: string; readonly message: string } };

export interface ModuleThread {
  /** Space that the thread shares. It is freed after `end`. */
  readonly scratch: Scratch;
  /** Answers the step that the thread is blocked on. */
  readonly answer: (outcome: StepOutcome) => void;
  readonly end: () => void;
}

/** Starts a thread once `prepare` has filled its scratch. */
export type StartModuleThread = (
  prepare: (scratch: Scratch) => ModuleStart,
  onMessage: (message: MessageFromModule) => void,
) => ModuleThread;

const TOO_LONG = {
  name: 'ModuleTimeout',
  message: `the module computed for ${MODULE_COMPUTE_MS_MAX / 60_000} minutes without a step`,
};

export class ModuleRun {
  private readonly thread: ModuleThread;
  private readonly open = new Map<number, Step>();
  private count = 0;
  private lastReportedStep = 0;
  /** The number of the step that the thread is blocked on, or 0. */
  private blocked = 0;
  private end: ExecutionState | null = null;
  private readonly unflushed = [
    UnflushedText.withRoomFor(MODULE_PRINT_CHARS_MIN),
    UnflushedText.withRoomFor(MODULE_PRINT_CHARS_MIN),
  ] as const;
  private isDisposed = false;
  private hasComputedTooLong = false;
  private wake: () => void = () => undefined;

  constructor(
    private readonly start: ExecutionInput,
    private readonly clock: Clock,
    startThread: StartModuleThread,
  ) {
    const { seed, startMs } = start;
    const { files, ...program } = start.program;
    const unflushed = [this.unflushed[0].memory, this.unflushed[1].memory] as const;
    this.thread = startThread(
      (scratch) => ({ seed, startMs, program, unflushed, files: storeFiles(scratch, files) }),
      (message) => this.onMessage(message),
    );
  }

  /** Delivers outcomes, and waits until the module can't go on without another one. */
  async run(records: readonly RecordedStep[]): Promise<ExecutionState> {
    for (const record of records) {
      const { step } = record;
      await this.until(() => this.open.has(step) || this.isBlockedOrEnded());
      const diverged = findDivergence(record, this.open.get(step));
      if (diverged !== null) return diverged;
      this.open.delete(step);
      if (step !== this.blocked) continue;
      this.blocked = 0;
      this.thread.answer(record);
    }
    await this.until(() => this.isBlockedOrEnded());
    const steps = [...this.open.values()];
    const newSteps = steps.filter(({ step }) => step > this.lastReportedStep);
    // The worker asks for no further turn of a module that it has ended.
    if (this.end?.state === 'failed' && (this.isDisposed || steps.length === 0)) {
      const prints = [...lastPrints(newSteps), ...this.unflushedPrints()];
      return { ...this.end, ...(prints.length > 0 && { prints }) };
    }
    if (this.end !== null && steps.length === 0) return this.end;
    this.lastReportedStep = this.count;
    return { state: 'waits', steps: newSteps };
  }

  dispose(): void {
    this.isDisposed = true;
    this.thread.end();
  }

  private unflushedPrints(): readonly Step['args'][] {
    const texts = this.unflushed.map((buffer) => buffer.text()).filter((text) => text !== '');
    return texts.map((text) => [text.replace(/\n$/, '')]);
  }

  private isBlockedOrEnded(): boolean {
    return this.blocked > 0 || this.end !== null;
  }

  private async until(condition: () => boolean): Promise<void> {
    if (condition()) return;
    const cancel = this.clock.after(MODULE_COMPUTE_MS_MAX, () => {
      // The thread's end is reported after its last prints.
      this.hasComputedTooLong = true;
      this.thread.end();
    });
    while (!condition()) await new Promise<void>((resolve) => (this.wake = resolve));
    cancel();
  }

  private onMessage(message: MessageFromModule): void {
    if (this.end !== null) return;
    if ('call' in message) {
      this.count += 1;
      this.open.set(this.count, { step: this.count, ...message });
      if (message.call !== 'log') this.blocked = this.count;
      if (this.open.size > SCRIPT_PENDING_STEPS_MAX) {
        this.thread.end();
        const text = `the module printed more than ${SCRIPT_PENDING_STEPS_MAX} times between two steps`;
        this.end = { state: 'failed', error: { name: 'TooManySteps', message: text } };
      }
    } else {
      this.end = this.endOf(message);
    }
    this.wake();
  }

  private endOf(message: Exclude<MessageFromModule, Pick<Step, 'call'>>): ExecutionState {
    if ('error' in message)
      return { state: 'failed', error: this.hasComputedTooLong ? TOO_LONG : message.error };
    const { exit, output } = message.end;
    const files = message.end.files.map(({ content, ...file }) => ({
      ...file,
      data: contentOfPages(this.thread.scratch, content),
    }));
    if (exit === 0) {
      return { state: 'done', result: { exit, output }, ...(files.length > 0 && { files }) };
    }
    const text = `${this.start.program.entry} ended with exit code ${exit}`;
    return { state: 'failed', error: { name: 'CommandFailed', message: text }, exit };
  }
}
