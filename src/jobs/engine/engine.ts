/**
 * The engine of durable jobs. It runs a script on recorded results and answers with the steps that
 * the script asks for next. It has no effects of its own: a worker carries out the steps and
 * records them.
 *
 * All values are JSON. `undefined` becomes `null`, and bytes travel as `{ base64: '…' }`.
 */
import { WnError } from '../../core/errors.js';
import type { BytesOrPieces } from './fileContent.js';

/**
 * A program as it was submitted: its source and that of its imports by path. `entry` is one of the
 * paths.
 */
export interface Program {
  readonly entry: string;
  readonly files: Readonly<Record<string, BytesOrPieces>>;
  readonly input: unknown;
  /** A module's environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** The folder of the workspace that a module sees as `/`. Its other `files` start there. */
  readonly folder?: string;
}

export interface ModuleOutputFile {
  readonly path: string;
  /** Readable until the execution is closed. */
  readonly data: BytesOrPieces;
  /** True if the module has read the file that it got at this path. */
  readonly isEdit: boolean;
}

/**
 * A request from the script to its worker, such as `run`, `http` or `sleep`. Steps are numbered
 * from 1 in the order in which the script asks.
 */
export interface Step {
  readonly step: number;
  readonly call: string;
  readonly args: readonly unknown[];
}

/**
 * A step with its result or error. The engine delivers these to the script in the recorded order,
 * and runs all promise callbacks of one before it delivers the next.
 */
export interface RecordedStep extends Step {
  readonly timeMs: number;
  readonly result?: unknown;
  readonly error?: {
    readonly name: string;
    readonly message: string;
    readonly [key: string]: unknown;
  };
  /** The properties of the result or error that have a mask. The program must not get them as data. */
  readonly masked?: readonly string[];
}

export interface ExecutionInput {
  readonly program: Program;
  /**
   * Seeds `Math.random()`. It is fixed for each attempt of a job, so a replay gets the same
   * numbers.
   */
  readonly seed: string;
  readonly startMs: number;
  readonly records: readonly RecordedStep[];
  /** A snapshot to resume from. `records` then has only the steps that ended after the snapshot. */
  readonly snapshot?: Uint8Array;
}

/**
 * Where a script stopped after a turn (a stretch of computing): it waits for steps, or has ended.
 */
export type ExecutionState =
  | {
      readonly state: 'waits';
      /** The steps asked for since the last turn. */
      readonly steps: readonly Step[];
      /** Open steps that the script no longer waits for, such as a question that lost a race. */
      readonly abandoned?: readonly number[];
    }
  | {
      readonly state: 'done';
      readonly result: unknown;
      /** What a module has written. */
      readonly files?: readonly ModuleOutputFile[];
    }
  | {
      readonly state: 'failed';
      readonly error: { readonly name: string; readonly message: string; readonly stack?: string };
      /** The exit code of a module that ended by itself. */
      readonly exit?: number;
      /** What it printed last, if it was ended before those prints became steps. */
      readonly prints?: readonly Step['args'][];
    }
  /**
   * On replay, the script asked for a different step than was recorded. Both texts are for people.
   */
  | {
      readonly state: 'diverged';
      readonly step: number;
      readonly recorded: string;
      readonly asked: string;
    };

export interface Execution {
  /** The script's state after the replay of `records`, with the steps that have no outcome yet. */
  readonly first: ExecutionState;
  next(records: readonly RecordedStep[]): Promise<ExecutionState>;
  /** Takes a snapshot of the script's memory while it waits. Null if that isn't possible. */
  snapshot?(): Promise<Uint8Array | null>;
  /** Frees the script's memory. A later `start` continues it from its records. */
  close(): Promise<void>;
}

export interface Engine {
  /** Starts a script and replays its records. `signal` aborts a long-running WebAssembly module. */
  start(start: ExecutionInput, signal?: AbortSignal): Promise<Execution>;
  close(): Promise<void>;
}

/** Thrown by `next` if the script was removed from memory. It can start again from its records. */
export class ScriptEvictedError extends WnError {
  constructor() {
    super('failed', 'the script is no longer in memory');
  }
}

const MODULE = /\.wasm$/i;

export function isWasmPath(path: string): boolean {
  return MODULE.test(path);
}

/** The arguments in a job's `input`, which a script or the library may have set to anything. */
export function moduleArguments(input: unknown): readonly string[] {
  return Array.isArray(input) ? input.map(String) : [];
}

/** An engine that passes WebAssembly programs to `modules`, and all others to `scripts`. */
export function dispatchingEngine(scripts: Engine, modules: Engine): Engine {
  return {
    start: (start, signal) =>
      (isWasmPath(start.program.entry) ? modules : scripts).start(start, signal),
    close: async () => {
      await Promise.all([scripts.close(), modules.close()]);
    },
  };
}
