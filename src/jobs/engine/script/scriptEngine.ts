/** An engine that runs scripts in this process, one at a time. */
import { semaphore } from '../../../core/pool.js';
import {
  ScriptEvictedError,
  type Engine,
  type Execution,
  type RecordedStep,
  type ExecutionInput,
  type ExecutionState,
} from '../engine.js';
import { ENGINE_MEMORY_BYTES_MAX, ENGINE_SCRIPTS_MAX } from '../limits.js';
import { ScriptVm, type ScriptVmDependencies } from './scriptVm.js';

/** After computing for so long, the process pauses to read its messages. */
const ENGINE_YIELD_MS = 200;

export interface ScriptEngineDependencies extends ScriptVmDependencies {
  /** Lets the process do other work. */
  readonly pause: () => Promise<void>;
  /** The greatest number of waiting scripts to keep in memory. */
  readonly scriptsMax?: number;
}

export class ScriptEngine implements Engine {
  /** The waiting scripts and their sizes in bytes, least recently used first. */
  private readonly vms = new Map<ScriptVm, number>();
  private bytes = 0;
  private readonly enqueue = semaphore(1);

  constructor(private readonly tools: ScriptEngineDependencies) {}

  async start(start: ExecutionInput): Promise<Execution> {
    const { vm, first } = await this.enqueue(async () => {
      const created = await ScriptVm.create(start, this.tools);
      return { vm: created, first: await this.run(created, start.records) };
    });
    return {
      first,
      next: (records) =>
        this.enqueue(() => {
          if (!this.vms.has(vm)) throw new ScriptEvictedError();
          return this.run(vm, records);
        }),
      snapshot: () => this.enqueue(() => (this.vms.has(vm) ? vm.snapshot() : null)),
      close: () => this.enqueue(() => this.remove(vm)),
    };
  }

  async close(): Promise<void> {
    await this.enqueue(() => [...this.vms.keys()].forEach((vm) => this.remove(vm)));
  }

  private async run(vm: ScriptVm, records: readonly RecordedStep[]): Promise<ExecutionState> {
    const { cpuMs, pause } = this.tools;
    let pausedAtMs = cpuMs();
    let early: ExecutionState | null = null;
    for (const record of records) {
      early = vm.deliver(record);
      if (early !== null) break;
      if (cpuMs() - pausedAtMs < ENGINE_YIELD_MS) continue;
      await pause();
      pausedAtMs = cpuMs();
    }
    const turn = early ?? vm.turn();
    this.forget(vm);
    if (turn.state === 'waits') this.retain(vm);
    else vm.dispose();
    return turn;
  }

  /** Keeps the script in memory, and removes others if there are too many. */
  private retain(vm: ScriptVm): void {
    const { scriptsMax = ENGINE_SCRIPTS_MAX } = this.tools;
    this.vms.set(vm, vm.size);
    this.bytes += vm.size;
    for (const oldest of this.vms.keys()) {
      if (this.bytes <= ENGINE_MEMORY_BYTES_MAX && this.vms.size <= scriptsMax) break;
      this.remove(oldest);
    }
  }

  private remove(vm: ScriptVm): void {
    if (this.forget(vm)) vm.dispose();
  }

  private forget(vm: ScriptVm): boolean {
    this.bytes -= this.vms.get(vm) ?? 0;
    return this.vms.delete(vm);
  }
}
