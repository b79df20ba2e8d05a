/**
 * Runs one script in QuickJS. The script sees no clock, randomness or I/O of its own, so the same
 * outcomes in the same order always lead to the same steps.
 */
import { QuickJS, type JSValueHandle } from 'quickjs-wasi';
import { utf8 } from '../../../core/bytes.js';
import { hash } from '../../../core/model/crypto.js';
import {
  ScriptEvictedError,
  type Program,
  type RecordedStep,
  type ExecutionInput,
  type Step,
  type ExecutionState,
} from '../engine.js';
import type { Deflate } from '../../../core/ports.js';
import { findDivergence } from '../divergence.js';
import { lastPrints } from '../lastPrints.js';
import {
  SCRIPT_MEMORY_BYTES_MAX,
  SCRIPT_PENDING_STEPS_MAX,
  SCRIPT_COMPUTE_MS_MAX,
} from '../limits.js';
import { QuickJsInstance, type ScriptHooks, type QuickJsPool } from './machine.js';

/**
 * The greatest number of unhandled promise rejections that are tracked. Further ones are ignored.
 */
const SCRIPT_REJECTIONS_WATCHED = 1_000;

type Failure = (ExecutionState & { readonly state: 'failed' })['error'];
type ScriptEnd = { readonly result: unknown } | { readonly error: Failure };
type Message = readonly [call: string, args: readonly unknown[]] | ScriptEnd;

/**
 * Steps that only wait. When a script ends, the engine drops these, but waits for all other steps.
 */
const WAITS = new Set(['sleep', 'until', 'ask', 'waitFor']);

export interface ScriptVmDependencies {
  /** The QuickJS build that comes with `quickjs-wasi`. */
  readonly wasm: WebAssembly.Module;
  readonly machines: QuickJsPool;
  /** Identifies the QuickJS build and the prelude. A snapshot works only with the same version. */
  readonly version: string;
  /** CPU time of this thread, so that a script isn't blamed for a busy or sleeping machine. */
  readonly cpuMs: () => number;
  readonly deflate: Deflate;
}

/** The part of a snapshot that isn't in the memory of QuickJS. */
interface SnapshotHeader {
  readonly engine: string;
  /** The address of the prelude's function `settle` in the memory of QuickJS. */
  readonly settle: number;
  readonly timeMs: number;
  readonly count: number;
  readonly open: readonly Step[];
  readonly end: ScriptEnd | null;
}

export class ScriptVm implements ScriptHooks {
  private machine!: QuickJsInstance;
  private settle!: JSValueHandle;
  timeMs: number;
  private deadlineMs = Infinity;
  private count = 0;
  /** Steps without an outcome. */
  private readonly open = new Map<number, Step>();
  private end: ScriptEnd | null = null;
  /** Rejections that nothing in the script handles, by the identity of their promise. */
  private readonly rejections = new Map<
    number,
    readonly [promise: JSValueHandle, reason: JSValueHandle]
  >();
  private crash: (ExecutionState & { readonly state: 'failed' }) | null = null;
  /** The last step that a turn has reported. */
  private lastReportedStep = 0;
  readonly program: Program;

  private constructor(
    private readonly start: ExecutionInput,
    private readonly tools: ScriptVmDependencies,
  ) {
    this.timeMs = start.startMs;
    this.program = start.program;
  }

  /** Starts the script, which runs up to its first steps, or restores it. */
  static async create(start: ExecutionInput, tools: ScriptVmDependencies): Promise<ScriptVm> {
    const script = new ScriptVm(start, tools);
    if (start.snapshot === undefined) await script.boot();
    else await script.restore(start.snapshot);
    return script;
  }

  private async boot(): Promise<void> {
    const { program, seed } = this.start;
    this.machine = await this.tools.machines.take();
    this.machine.script = this;
    const seeds = new Uint32Array(
      Uint8Array.from(hash('wn/script-seed/1', utf8(seed))).buffer,
      0,
      4,
    );
    this.compute((vm) => {
      const texts = [
        program.entry,
        JSON.stringify(program.input ?? null),
        JSON.stringify([...seeds]),
      ];
      const handles = texts.map((text) => vm.newString(text));
      this.settle = vm.callFunction(this.machine.begin!, vm.undefined, ...handles);
      for (const handle of handles) handle.dispose();
    });
  }

  /** Throws `ScriptEvictedError` for the snapshot of another version. */
  private async restore(bytes: Uint8Array): Promise<void> {
    const plain = this.tools.deflate.inflateRaw(bytes, 2 * SCRIPT_MEMORY_BYTES_MAX);
    if (plain === null) throw new ScriptEvictedError();
    const headerLength = new DataView(plain.buffer, plain.byteOffset).getUint32(0);
    const head = Buffer.from(plain.subarray(4, 4 + headerLength)).toString();
    const { engine, settle, timeMs, count, open, end } = JSON.parse(head) as SnapshotHeader;
    if (engine !== this.tools.version) throw new ScriptEvictedError();
    const memory = QuickJS.deserializeSnapshot(plain.subarray(4 + headerLength));
    this.machine = await QuickJsInstance.restore(this.tools.wasm, memory);
    this.machine.script = this;
    this.settle = this.machine.vm.importHandle(settle);
    [this.timeMs, this.count, this.end] = [timeMs, count, end];
    for (const step of open) this.open.set(step.step, step);
  }

  /** Saves the script's state. Null while the script has an unhandled promise rejection. */
  async snapshot(): Promise<Uint8Array | null> {
    if (this.rejections.size > 0) return null;
    const { timeMs, count, end } = this;
    const { vm } = this.machine;
    const saved: SnapshotHeader = {
      engine: this.tools.version,
      settle: vm.exportHandle(this.settle),
      ...{ timeMs, count, end, open: [...this.open.values()] },
    };
    const head = utf8(JSON.stringify(saved));
    const headerLength = Buffer.alloc(4);
    headerLength.writeUInt32BE(head.byteLength);
    const memory = QuickJS.serializeSnapshot(vm.snapshot());
    return this.tools.deflate.deflateRaw(Buffer.concat([headerLength, head, memory]));
  }

  /** Memory that the script holds, in bytes. */
  get size(): number {
    return this.machine.vm.getAllocatedSize();
  }

  dispose(): void {
    if (this.crash === null) this.tools.machines.release(this.machine);
  }

  isLate(): boolean {
    return this.tools.cpuMs() > this.deadlineMs;
  }

  /** Passes a step's outcome to the script. Returns null unless the script crashed or diverged. */
  deliver(recorded: RecordedStep): ExecutionState | null {
    const { step, call, timeMs, result = null, error, masked } = recorded;
    const diverged = findDivergence(recorded, this.open.get(step));
    if (diverged !== null) return diverged;
    this.open.delete(step);
    if (call === 'log') return null;
    this.timeMs = timeMs;
    this.compute((vm) => {
      const outcome = JSON.stringify({ result, error, masked });
      const handles = [vm.newNumber(step), vm.newString(outcome)];
      vm.callFunction(this.settle, vm.undefined, ...handles).dispose();
      for (const handle of handles) handle.dispose();
    });
    return this.crashState();
  }

  /** A crash ends the turn, so the script's last prints never become steps. */
  private crashState(): ExecutionState | null {
    if (this.crash === null) return null;
    const prints = lastPrints(
      [...this.open.values()].filter(({ step }) => step > this.lastReportedStep),
    );
    return { ...this.crash, ...(prints.length > 0 && { prints }) };
  }

  /** The state of the script once all known outcomes are delivered. */
  turn(): ExecutionState {
    if (this.crash === null && this.end !== null && 'result' in this.end) this.failUnhandled();
    const crash = this.crashState();
    if (crash !== null) return crash;
    const { end } = this;
    const steps = [...this.open.values()].filter(({ call }) => end === null || !WAITS.has(call));
    if (steps.length > 0) {
      const newSteps = steps.filter(({ step }) => step > this.lastReportedStep);
      this.lastReportedStep = this.count;
      const abandoned = this.abandonedWaits();
      if (this.crash !== null) return this.crash;
      return { state: 'waits', steps: newSteps, ...(abandoned.length > 0 && { abandoned }) };
    }
    if (end === null) {
      const message = 'the script waits for a promise that no step of its job can settle';
      return { state: 'failed', error: { name: 'Error', message } };
    }
    return 'error' in end
      ? { state: 'failed', error: end.error }
      : { state: 'done', result: end.result };
  }

  /** The open waits whose outcome nothing in the script would receive. */
  private abandonedWaits(): readonly number[] {
    const waits = [...this.open.values()].filter(({ call }) => WAITS.has(call));
    if (this.end !== null || waits.length === 0) return waits.map(({ step }) => step);
    let abandoned: readonly number[] = [];
    this.compute((vm) => {
      const text = vm.callFunction(this.settle, vm.undefined);
      abandoned = JSON.parse(text.toString()) as number[];
      text.dispose();
    });
    return abandoned;
  }

  /**
   * Calls into the script, then runs all pending promise callbacks, under the limit of CPU time.
   */
  private compute(begin: (vm: QuickJS) => void): void {
    if (this.crash !== null) return;
    const { vm } = this.machine;
    this.deadlineMs = this.tools.cpuMs() + SCRIPT_COMPUTE_MS_MAX;
    try {
      begin(vm);
      vm.executePendingJobs();
    } catch (error) {
      this.crash ??= { state: 'failed', error: this.isLate() ? TIMEOUT : toScriptFailure(error) };
    }
  }

  onMessage(text: string): void {
    const message = JSON.parse(text) as Message;
    if (!('length' in message)) {
      this.end = message;
    } else if (this.open.size === SCRIPT_PENDING_STEPS_MAX) {
      const why = `the script asked for more than ${SCRIPT_PENDING_STEPS_MAX} steps at once; await some before you ask for others`;
      this.crash ??= { state: 'failed', error: { name: 'TooManySteps', message: why } };
      this.deadlineMs = -Infinity;
    } else {
      const [call, args] = message;
      this.count += 1;
      this.open.set(this.count, { step: this.count, call, args });
    }
  }

  onRejection(promise: JSValueHandle, reason: JSValueHandle, isHandled: boolean): void {
    const key = promise.identity;
    if (isHandled) {
      for (const handle of this.rejections.get(key) ?? []) handle.dispose();
      this.rejections.delete(key);
    } else if (this.rejections.size < SCRIPT_REJECTIONS_WATCHED) {
      // Holds a reference, so that QuickJS can't free the promise and reuse its identity.
      this.rejections.set(key, [promise.dup(), reason.dup()]);
    }
  }

  /** A script that returned fails if a promise was rejected that it never awaited. */
  private failUnhandled(): void {
    const [rejection] = this.rejections.values();
    if (rejection === undefined) return;
    this.compute((vm) => {
      vm.callFunction(this.settle, vm.undefined, vm.newNumber(0), rejection[1]).dispose();
    });
  }
}

const TIMEOUT: Failure = {
  name: 'ScriptTimeout',
  message: `the script computed for ${SCRIPT_COMPUTE_MS_MAX / 1_000} seconds without a result of a step; leave heavy work to a program, with job.run`,
};

function toScriptFailure(error: unknown): Failure {
  const message = error instanceof Error ? error.message : String(error);
  if (message === 'out of memory') {
    return {
      name: 'ScriptMemory',
      message: `the script needs more than ${SCRIPT_MEMORY_BYTES_MAX / 2 ** 20} MiB of memory; leave large data to a program, with job.run`,
    };
  }
  return { name: error instanceof Error ? error.name : 'Error', message };
}
