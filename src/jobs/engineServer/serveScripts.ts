/** The entry points of a worker's engine process, and of its threads for WebAssembly modules. */
import { readFile } from 'node:fs/promises';
import { utf8 } from '../../core/bytes.js';
import { hashHex } from '../../core/model/crypto.js';
import { QuickJsPool } from '../engine/script/machine.js';
import { PRELUDE } from '../engine/script/prelude.js';
import { ModuleEngine } from '../engine/module/moduleEngine.js';
import { dispatchingEngine } from '../engine/engine.js';
import { ScriptEngine } from '../engine/script/scriptEngine.js';
import { serveEngine } from '../engine/remote/serveEngine.js';
import { builtFile } from '../../node/builtFile.js';
import { nodeDeflate } from '../../node/deflate.js';
import { cpuMs, yieldToEvents } from '../node/engineProcess.js';
import { startModuleThread, connectToParentThread } from '../node/moduleThread.js';
import { createScratch } from '../node/scratchFile.js';
import { FramedChannel } from '../../node/net/framing.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { Context } from '../../app/workspace/context.js';
import { runModule } from '../engine/module/wasiHost.js';

/** Node's type definitions lack the functions of `WebAssembly`. */
declare const WebAssembly: { compile(bytes: Uint8Array): Promise<WebAssembly.Module> };

/** Serves standard input and output until the worker hangs up. */
export async function serveEngineOnStdio({ clock }: Context): Promise<void> {
  const duplex = { readable: process.stdin, writable: process.stdout };
  const engine = dispatchingEngine(
    await createScriptEngine(),
    new ModuleEngine(clock, startModuleThread),
  );
  try {
    await serveEngine(new FramedChannel(duplex, { peer: null }), engine, { clock, createScratch });
  } catch (error) {
    // A broken connection only means that the worker was killed.
    if (rethrowIfBug(error).code !== 'unreachable') throw error;
  } finally {
    await engine.close();
    process.stdin.destroy();
  }
}

export async function createScriptEngine(scriptsMax?: number): Promise<ScriptEngine> {
  const bytes = await readFile(builtFile('quickjs.wasm'));
  const wasm = await WebAssembly.compile(bytes);
  return new ScriptEngine({
    wasm,
    machines: new QuickJsPool(wasm),
    version: hashHex('wn/script-engine/1', bytes, utf8(PRELUDE)),
    cpuMs,
    deflate: nodeDeflate,
    pause: yieldToEvents,
    ...(scriptsMax !== undefined && { scriptsMax }),
  });
}

/** Runs one compiled module in the thread that `startModuleThread` has started. */
export async function runModuleThread(): Promise<void> {
  const inside = connectToParentThread();
  if (inside === null) throw new WnError('usage', 'only an engine starts this');
  const { start, scratch, send, receive } = inside;
  try {
    const end = await runModule(start, scratch, {
      ask: (call, args) => {
        send({ call, args });
        return receive();
      },
      print: (text) => send({ call: 'log', args: [text] }),
    });
    send({ end });
  } catch (error) {
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    send({ error: { name, message } });
  }
}
