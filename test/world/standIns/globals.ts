/** The globals `process` and `WebAssembly`, as the bundled program sees them. */
import { currentProcess } from '../process.js';

interface Wasm {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports?: object) => object;
}

const realWasm = (globalThis as unknown as { WebAssembly: Wasm }).WebAssembly;
const compiled = new Map<number, object>();

/** Compiles on this thread, and each module once. There are two, and their sizes differ. */
export const WebAssembly: unknown = Object.assign(Object.create(realWasm), {
  async compile(bytes: Uint8Array) {
    if (!compiled.has(bytes.length)) compiled.set(bytes.length, new realWasm.Module(bytes));
    return compiled.get(bytes.length);
  },
  instantiate: async (module: object, imports?: object) => new realWasm.Instance(module, imports),
});

/** Signals never reach or leave the test's own process. */
export const process: unknown = Object.create(globalThis.process, {
  pid: { get: () => currentProcess().pid },
  on: { value: () => undefined },
  off: { value: () => undefined },
  kill: {
    value(pid: number, signal: string | number): true {
      const deliver = currentProcess().kernel.signalHandlers.get(Math.abs(pid));
      if (deliver === undefined) throw Object.assign(new Error('kill ESRCH'), { code: 'ESRCH' });
      deliver(signal);
      return true;
    },
  },
});
