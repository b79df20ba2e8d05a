/** The thread of a compiled module. It blocks while the module waits for a step. */
import { join } from 'node:path';
import { parentPort, receiveMessageOnPort, Worker, workerData } from 'node:worker_threads';
import type { MessageFromModule, ModuleThread } from '../engine/module/moduleRun.js';
import type { StepOutcome } from '../engine/module/wasiHost.js';
import type { ExecutionInput } from '../engine/engine.js';

const PROGRAM = join(
  import.meta.dirname,
  import.meta.url.endsWith('.ts') ? '../../../bin/wn.js' : '../bin/wn.js',
);
/** The limit of the thread's JavaScript heap. The module's own memory doesn't count towards it. */
const HEAP_MIB_MAX = 128;

type ModuleStart = Omit<ExecutionInput, 'records'>;

interface ThreadData {
  readonly start: ModuleStart;
  /** A shared flag that the parent sets to 1 after sending an outcome, to wake the thread. */
  readonly signal: Int32Array;
}

export function startModuleThread(
  start: ModuleStart,
  onMessage: (message: MessageFromModule) => void,
): ModuleThread {
  const signal = new Int32Array(new SharedArrayBuffer(4));
  const shared: ThreadData = { start, signal };
  const thread = new Worker(PROGRAM, {
    argv: ['engine', '--module'],
    workerData: shared,
    env: {},
    // Standard output belongs to the messages of the engine.
    stdout: true,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX },
  });
  thread.on('message', onMessage);
  thread.on('error', ({ name, message }) => onMessage({ error: { name, message } }));
  thread.on('exit', () =>
    onMessage({ error: { name: 'Error', message: 'the module ended early' } }),
  );
  return {
    answer: (outcome) => {
      thread.postMessage(outcome);
      Atomics.store(signal, 0, 1);
      Atomics.notify(signal, 0);
    },
    end: () => void thread.terminate(),
  };
}

/** Gives a module's thread its input and its channel to the parent. Null on the main thread. */
export function connectToParentThread(): {
  readonly start: ModuleStart;
  readonly send: (message: MessageFromModule) => void;
  /** Blocks until the next outcome is here. */
  readonly receive: () => StepOutcome;
} | null {
  const port = parentPort;
  if (port === null) return null;
  const { start, signal } = workerData as ThreadData;
  return {
    start,
    send: (message) => port.postMessage(message),
    receive: () => {
      Atomics.wait(signal, 0, 0);
      Atomics.store(signal, 0, 0);
      return (receiveMessageOnPort(port) as { readonly message: StepOutcome }).message;
    },
  };
}
