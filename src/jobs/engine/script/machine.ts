/**
 * Creates and pools QuickJS VMs. The pool reuses the VMs of ended scripts, because creating a VM
 * takes five times as long as resetting its memory.
 */
import { QuickJS, type JSValueHandle, type QuickJSOptions, type Snapshot } from 'quickjs-wasi';
import { SCRIPT_MEMORY_BYTES_MAX, SCRIPT_STACK_BYTES_MAX } from '../limits.js';
import type { Program } from '../engine.js';
import { bytesOf } from '../fileContent.js';
import { PRELUDE } from './prelude.js';

/** The number of idle VMs that the pool keeps for reuse. Each takes 1.4 MB. */
const MACHINES_IDLE_MAX = 64;
const WASM_PAGE_BYTES = 64 * 1024;

/** The data and callbacks that a VM needs for the script that it runs. */
export interface ScriptHooks {
  readonly program: Program;
  /**
   * The time that the script's clock shows. It comes from the records, so a replay sees the same.
   */
  readonly timeMs: number;
  /** True if the script has exceeded its CPU time, so that the VM must end. */
  readonly isLate: () => boolean;
  readonly onMessage: (message: string) => void;
  /** Called for an unhandled promise rejection, and again if the script handles it later. */
  readonly onRejection: (promise: JSValueHandle, reason: JSValueHandle, isHandled: boolean) => void;
}

const NO_SCRIPT: ScriptHooks = {
  program: { entry: '', files: {}, input: null },
  timeMs: 0,
  isLate: () => false,
  onMessage: () => undefined,
  onRejection: () => undefined,
};

export class QuickJsInstance {
  vm!: QuickJS;
  script = NO_SCRIPT;
  /** The prelude's function that starts a script. Null if the VM was restored from a snapshot. */
  begin: JSValueHandle | null = null;
  isReusable = false;
  private memory: { readonly buffer: ArrayBuffer } = { buffer: new ArrayBuffer(0) };

  static async create(wasm: WebAssembly.Module): Promise<QuickJsInstance> {
    const machine = new QuickJsInstance();
    const vm = await QuickJS.create(machine.options(wasm));
    machine.vm = vm;
    const send = vm.newFunction('send', machine.send);
    const prelude = vm.evalCode(PRELUDE, 'wn:job');
    machine.begin = vm.callFunction(prelude, vm.undefined, send);
    return machine;
  }

  static async restore(wasm: WebAssembly.Module, snapshot: Snapshot): Promise<QuickJsInstance> {
    const machine = new QuickJsInstance();
    machine.vm = await QuickJS.restore(snapshot, machine.options(wasm));
    machine.vm.registerHostCallback('send', machine.send);
    return machine;
  }

  /** All memory of the VM. */
  get bytes(): Uint8Array {
    return new Uint8Array(this.memory.buffer);
  }

  private options(wasm: WebAssembly.Module): QuickJSOptions {
    return {
      wasm,
      memoryLimit: SCRIPT_MEMORY_BYTES_MAX,
      maxStackSize: SCRIPT_STACK_BYTES_MAX,
      timezoneOffset: 0,
      // QuickJS's own interrupt is an error inside the VM, which `new Promise` turns into a rejection,
      // so that the script would go on. Disposing of the VM makes the running call throw, whatever it runs.
      interruptHandler: () => {
        if (this.script.isLate()) this.vm.dispose();
        return false;
      },
      onUnhandledRejection: (...event) => this.script.onRejection(...event),
      moduleLoader: {
        normalize: (from, name) => (from === 'wn:job' ? name : resolveImport(from, name)),
        load: (path) => readModuleSource(this.script.program, path),
      },
      wasi: (memory: { readonly buffer: ArrayBuffer }) => {
        this.memory = memory;
        return {
          clock_time_get: (_clock: number, _precision: bigint, at: number) => {
            const timeNs = BigInt(Math.round(this.script.timeMs)) * 1_000_000n;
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

  private readonly send = (message: JSValueHandle): JSValueHandle => {
    this.script.onMessage(message.toString());
    return this.vm.undefined;
  };
}

export class QuickJsPool {
  private readonly idle: QuickJsInstance[] = [];
  /** Further idle VMs, until V8 collects them. In a large fleet, hundreds of scripts end at once. */
  private readonly spare: WeakRef<QuickJsInstance>[] = [];
  /** The memory of a fresh machine, which is the same for all. */
  private fresh: Uint8Array | null = null;

  constructor(private readonly wasm: WebAssembly.Module) {}

  /** Returns a new machine, or a used one whose memory was reset. */
  async take(): Promise<QuickJsInstance> {
    let used: QuickJsInstance | undefined;
    while (used === undefined && this.spare.length > 0) used = this.spare.pop()!.deref();
    used ??= this.idle.pop();
    if (used !== undefined && this.fresh !== null) {
      resetMemory(used.bytes, this.fresh);
      return used;
    }
    const machine = await QuickJsInstance.create(this.wasm);
    this.fresh ??= machine.bytes.slice();
    machine.isReusable = Buffer.compare(machine.bytes, this.fresh) === 0;
    return machine;
  }

  /** Returns the machine of an ended script to the pool. Don't pass one that crashed. */
  release(machine: QuickJsInstance): void {
    machine.script = NO_SCRIPT;
    const isSmall = machine.bytes.byteLength === this.fresh?.byteLength;
    if (!machine.isReusable || !isSmall) return;
    if (this.idle.length < MACHINES_IDLE_MAX) this.idle.push(machine);
    else this.spare.push(new WeakRef(machine));
  }
}

/** Writes only the pages that differ. Most of the stack is never used, and so takes no memory. */
function resetMemory(memory: Uint8Array, fresh: Uint8Array): void {
  for (let at = 0; at < fresh.byteLength; at += WASM_PAGE_BYTES) {
    const page = fresh.subarray(at, at + WASM_PAGE_BYTES);
    if (Buffer.compare(memory.subarray(at, at + WASM_PAGE_BYTES), page) !== 0) memory.set(page, at);
  }
}

/** Resolves `specifier` as the file `from` imports it. Throws if it is a package. */
export function resolveImport(from: string, specifier: string): string {
  if (!/^\.{0,2}\//.test(specifier)) {
    throw errorWithoutStack(
      `${from} imports ${specifier}, but a job can import only files: './file.js'`,
    );
  }
  const parts = specifier.startsWith('/') ? [] : from.split('/').slice(0, -1);
  for (const part of specifier.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '.' && part !== '') parts.push(part);
  }
  return parts.join('/');
}

/** The source of a module. A JSON file becomes a module whose default export is its value. */
export function readModuleSource({ files }: Program, path: string): string {
  const bytes = Object.hasOwn(files, path) ? files[path] : undefined;
  if (bytes === undefined) throw errorWithoutStack(`${path} wasn’t submitted with the job`);
  const text = new TextDecoder().decode(bytesOf(bytes));
  return path.endsWith('.json') ? `export default ${text}` : text;
}

/** An error for the script. Without our own stack, which means nothing to its author. */
export function errorWithoutStack(message: string): Error {
  return Object.assign(new Error(message), { stack: '' });
}
