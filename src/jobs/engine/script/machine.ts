/**
 * QuickJS VMs. To create one takes five times as long as to copy the memory of a fresh one, so an ended
 * script leaves its machine to the next.
 */
import { QuickJS, type JSValueHandle, type QuickJSOptions, type Snapshot } from 'quickjs-wasi';
import { MACHINES_IDLE_MAX, SCRIPT_BYTES_MAX, SCRIPT_STACK_BYTES_MAX } from '../limits.js';
import type { Program } from '../types.js';
import { PRELUDE } from './prelude.js';
import { resolveImport, sourceOf } from './sources.js';

/** The script in a machine. */
export interface Guest {
  readonly program: Program;
  /** The only time that the script knows. */
  readonly timeMs: number;
  /** True if it has computed for too long. */
  readonly isLate: () => boolean;
  readonly hear: (message: string) => void;
  /** Told of a promise that was rejected with nobody to handle it, and again if somebody does. */
  readonly rejected: (promise: JSValueHandle, reason: JSValueHandle, isHandled: boolean) => void;
}

const NOBODY: Guest = {
  program: { entry: '', files: {}, input: null },
  timeMs: 0,
  isLate: () => false,
  hear: () => undefined,
  rejected: () => undefined,
};

export class Machine {
  vm!: QuickJS;
  guest = NOBODY;
  /** Starts a script. Null if the machine was restored with one. */
  begin: JSValueHandle | null = null;
  isReusable = false;
  private memory: { readonly buffer: ArrayBuffer } = { buffer: new ArrayBuffer(0) };

  static async create(wasm: WebAssembly.Module): Promise<Machine> {
    const machine = new Machine();
    const vm = await QuickJS.create(machine.options(wasm));
    machine.vm = vm;
    const tell = vm.newFunction('tell', machine.tell);
    const prelude = vm.evalCode(PRELUDE, 'wn:job');
    machine.begin = vm.callFunction(prelude, vm.undefined, tell);
    return machine;
  }

  static async restore(wasm: WebAssembly.Module, snapshot: Snapshot): Promise<Machine> {
    const machine = new Machine();
    machine.vm = await QuickJS.restore(snapshot, machine.options(wasm));
    machine.vm.registerHostCallback('tell', machine.tell);
    return machine;
  }

  /** All memory of the VM. */
  get bytes(): Uint8Array {
    return new Uint8Array(this.memory.buffer);
  }

  private options(wasm: WebAssembly.Module): QuickJSOptions {
    return {
      wasm,
      memoryLimit: SCRIPT_BYTES_MAX,
      maxStackSize: SCRIPT_STACK_BYTES_MAX,
      timezoneOffset: 0,
      interruptHandler: () => this.guest.isLate(),
      onUnhandledRejection: (...event) => this.guest.rejected(...event),
      moduleLoader: {
        normalize: (from, name) => (from === 'wn:job' ? name : resolveImport(from, name)),
        load: (path) => sourceOf(this.guest.program, path),
      },
      wasi: (memory: { readonly buffer: ArrayBuffer }) => {
        this.memory = memory;
        return {
          clock_time_get: (_clock: number, _precision: bigint, at: number) => {
            const timeNs = BigInt(Math.round(this.guest.timeMs)) * 1_000_000n;
            new DataView(memory.buffer).setBigUint64(at, timeNs, true);
            return 0;
          },
          random_get: (at: number, length: number) => {
            new Uint8Array(memory.buffer, at, length).fill(0);
            return 0;
          },
          fd_write: () => 8,
        };
      },
    };
  }

  private readonly tell = (message: JSValueHandle): JSValueHandle => {
    this.guest.hear(message.toString());
    return this.vm.undefined;
  };
}

export class Machines {
  private readonly idle: Machine[] = [];
  /** The memory of a fresh machine, which is the same for all. */
  private fresh: Uint8Array | null = null;

  constructor(private readonly wasm: WebAssembly.Module) {}

  /** A machine as if it were new. */
  async take(): Promise<Machine> {
    const used = this.idle.pop();
    if (used !== undefined && this.fresh !== null) {
      used.bytes.set(this.fresh);
      return used;
    }
    const machine = await Machine.create(this.wasm);
    this.fresh ??= machine.bytes.slice();
    machine.isReusable = Buffer.compare(machine.bytes, this.fresh) === 0;
    return machine;
  }

  /** Takes the machine of an ended script, but none that crashed. */
  leave(machine: Machine): void {
    machine.guest = NOBODY;
    const isSmall = machine.bytes.byteLength === this.fresh?.byteLength;
    if (machine.isReusable && isSmall && this.idle.length < MACHINES_IDLE_MAX) {
      this.idle.push(machine);
    }
  }
}
