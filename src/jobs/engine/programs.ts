/** Chooses the engine for a program: one for scripts, one for compiled modules. */
import type { Engine } from './types.js';

const MODULE = /\.wasm$/i;

export function isModule(path: string): boolean {
  return MODULE.test(path);
}

export function programEngine(scripts: Engine, modules: Engine): Engine {
  return {
    start: (start, signal) =>
      (isModule(start.program.entry) ? modules : scripts).start(start, signal),
    close: async () => {
      await Promise.all([scripts.close(), modules.close()]);
    },
  };
}
