/** An engine that runs scripts in this process, one at a time. */
import { Evicted } from '../evicted.js';
import { ENGINE_BYTES_MAX, ENGINE_SCRIPTS_MAX, ENGINE_YIELD_MS } from '../limits.js';
import { ScriptVm, type Tools } from './scriptVm.js';
import type { Engine, Execution, Recorded, Start, Turn } from '../types.js';

export interface EngineTools extends Tools {
  /** Lets the process do other work. */
  readonly pause: () => Promise<void>;
  /** Scripts that it keeps in memory. */
  readonly scriptsMax?: number;
}

export class ScriptEngine implements Engine {
  /** Scripts that wait with their sizes in bytes, the longest unused first. */
  private readonly vms = new Map<ScriptVm, number>();
  private bytes = 0;
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly tools: EngineTools) {}

  async start(start: Start): Promise<Execution> {
    const { vm, first } = await this.alone(async () => {
      const created = await ScriptVm.create(start, this.tools);
      return { vm: created, first: await this.run(created, start.records) };
    });
    return {
      first,
      next: (records) =>
        this.alone(() => {
          if (!this.vms.has(vm)) throw new Evicted();
          return this.run(vm, records);
        }),
      snapshot: () => this.alone(() => (this.vms.has(vm) ? vm.snapshot() : null)),
      close: () => this.alone(() => this.remove(vm)),
    };
  }

  async close(): Promise<void> {
    await this.alone(() => [...this.vms.keys()].forEach((vm) => this.remove(vm)));
  }

  /** Runs the tasks one after the other. */
  private alone<T>(task: () => T | Promise<T>): Promise<T> {
    const done = this.last.then(task);
    this.last = done.catch(() => undefined);
    return done;
  }

  private async run(vm: ScriptVm, records: readonly Recorded[]): Promise<Turn> {
    const { cpuMs, pause } = this.tools;
    let pausedAtMs = cpuMs();
    let early: Turn | null = null;
    for (const record of records) {
      early = vm.deliver(record);
      if (early !== null) break;
      if (cpuMs() - pausedAtMs < ENGINE_YIELD_MS) continue;
      await pause();
      pausedAtMs = cpuMs();
    }
    const turn = early ?? vm.turn();
    this.forget(vm);
    if (turn.state === 'waits') this.keep(vm);
    else vm.dispose();
    return turn;
  }

  /** Keeps the script in memory, and removes others if there are too many. */
  private keep(vm: ScriptVm): void {
    const { scriptsMax = ENGINE_SCRIPTS_MAX } = this.tools;
    this.vms.set(vm, vm.size);
    this.bytes += vm.size;
    for (const oldest of this.vms.keys()) {
      if (this.bytes <= ENGINE_BYTES_MAX && this.vms.size <= scriptsMax) break;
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
