/** The thread of a compiled module. It blocks while the module waits for a step. */
import { parentPort, receiveMessageOnPort, Worker, workerData } from 'node:worker_threads';
import { builtFile } from '../../node/builtFile.js';
import type { MessageFromModule, ModuleThread } from '../engine/module/moduleRun.js';
import type { ModuleStart, StepOutcome } from '../engine/module/wasiHost.js';
import type { Scratch } from '../engine/fileContent.js';
import { ScratchFile, temporaryFolderVariables } from './scratchFile.js';

const PROGRAM = builtFile('../bin/wn.js');
/** The limit of the thread's JavaScript heap. The module's own memory doesn't count towards it. */
const HEAP_MIB_MAX = 128;
/** Each call of a module leaves a little garbage, which would otherwise fill 48 MiB. */
const YOUNG_MIB_MAX = 4;

interface ThreadData {
  readonly start: ModuleStart;
  readonly scratch: SharedArrayBuffer;
  /** A shared flag that the parent sets to 1 after sending an outcome, to wake the thread. */
  readonly signal: Int32Array;
}

export function startModuleThread(
  prepare: (scratch: Scratch) => ModuleStart,
  onMessage: (message: MessageFromModule) => void,
): ModuleThread {
  const signal = new Int32Array(new SharedArrayBuffer(4));
  const scratch = new ScratchFile();
  let thread: Worker;
  try {
    thread = startThread({ start: prepare(scratch), scratch: scratch.shared, signal });
  } catch (error) {
    scratch.close();
    throw error;
  }
  thread.on('message', onMessage);
  thread.on('error', ({ name, message }: Error) => onMessage({ error: { name, message } }));
  thread.on('exit', () =>
    onMessage({ error: { name: 'Error', message: 'the module ended early' } }),
  );
  return {
    scratch,
    answer: (outcome) => {
      thread.postMessage(outcome);
      Atomics.store(signal, 0, 1);
      Atomics.notify(signal, 0);
    },
    end: () => void thread.terminate().finally(() => scratch.close()),
  };
}

function startThread(workerData: ThreadData): Worker {
  return new Worker(PROGRAM, {
    argv: ['engine', '--module'],
    workerData,
    env: temporaryFolderVariables(),
    // Standard output belongs to the messages of the engine.
    stdout: true,
    // The thread may open the scratch's file, which must stay open after the thread has ended.
    trackUnmanagedFds: false,
    resourceLimits: {
      maxOldGenerationSizeMb: HEAP_MIB_MAX,
      maxYoungGenerationSizeMb: YOUNG_MIB_MAX,
    },
  });
}

/** Gives a module's thread its input and its channel to the parent. Null on the main thread. */
export function connectToParentThread(): {
  readonly start: ModuleStart;
  readonly scratch: Scratch;
  readonly send: (message: MessageFromModule) => void;
  /** Blocks until the next outcome is here. */
  readonly receive: () => StepOutcome;
} | null {
  const port = parentPort;
  if (port === null) return null;
  const { start, scratch, signal } = workerData as ThreadData;
  return {
    start,
    scratch: new ScratchFile(scratch),
    send: (message) => port.postMessage(message),
    receive: () => {
      Atomics.wait(signal, 0, 0);
      Atomics.store(signal, 0, 0);
      return (receiveMessageOnPort(port) as { readonly message: StepOutcome }).message;
    },
  };
}
