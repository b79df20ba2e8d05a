/**
 * The engine of durable jobs. It runs a script on recorded results and answers with the steps that the
 * script asks for next. It has no effects of its own: a worker carries out the steps and records them.
 *
 * All values are JSON. `undefined` becomes `null`, and bytes travel as `{ base64: '…' }`.
 */
import { WnError } from '../../core/errors.js';

/**
 * A program as it was submitted: its source and that of its imports by path. `entry` is one of the
 * paths.
 */
export interface Program {
  readonly entry: string;
  readonly files: Readonly<Record<string, Uint8Array>>;
  readonly input: unknown;
}

/**
 * A request from the script to its worker, such as `run`, `http` or `sleep`. Steps are numbered from 1
 * in the order in which the script asks.
 */
export interface Step {
  readonly step: number;
  readonly call: string;
  readonly args: readonly unknown[];
}

/**
 * A step with its outcome. The engine delivers outcomes to the script in the order of their list. All
 * promises that follow from one outcome run before the next.
 */
export interface RecordedStep extends Step {
  readonly timeMs: number;
  readonly result?: unknown;
  readonly error?: {
    readonly name: string;
    readonly message: string;
    readonly [key: string]: unknown;
  };
}

export interface ExecutionStart {
  readonly program: Program;
  /** For `Math.random()`. Each job has its own, which never changes. */
  readonly seed: string;
  readonly startMs: number;
  readonly records: readonly RecordedStep[];
  /** A saved execution. `records` has only what it hasn't seen. */
  readonly snapshot?: Uint8Array;
}

/** The state of a script that can't go on without an outcome, or that ended. */
export type Turn =
  /** The steps asked for since the last turn. */
  | { readonly state: 'waits'; readonly steps: readonly Step[] }
  | { readonly state: 'done'; readonly result: unknown }
  | {
      readonly state: 'failed';
      readonly error: { readonly name: string; readonly message: string; readonly stack?: string };
    }
  /** The script asked for another step than the record has. `recorded` and `asked` are text for people. */
  | {
      readonly state: 'diverged';
      readonly step: number;
      readonly recorded: string;
      readonly asked: string;
    };

export interface Execution {
  /** After a replay: the steps that have no record yet. */
  readonly first: Turn;
  next(records: readonly RecordedStep[]): Promise<Turn>;
  /** Saves the script in between two turns. Null if that isn't possible. */
  snapshot?(): Promise<Uint8Array | null>;
  /** Frees the script's memory. A later `start` continues it from its records. */
  close(): Promise<void>;
}

export interface Engine {
  /** Resolves with the first turn. `signal` ends a compiled module that computes for long. */
  start(start: ExecutionStart, signal?: AbortSignal): Promise<Execution>;
  close(): Promise<void>;
}

/** Thrown by `next` if the script was removed from memory. It can start again from its records. */
export class EvictedError extends WnError {
  constructor() {
    super('failed', 'the script is no longer in memory');
  }
}

const MODULE = /\.wasm$/i;

export function isModule(path: string): boolean {
  return MODULE.test(path);
}

/** An engine that passes each program on to the engine for its kind. */
export function programEngine(scripts: Engine, modules: Engine): Engine {
  return {
    start: (start, signal) =>
      (isModule(start.program.entry) ? modules : scripts).start(start, signal),
    close: async () => {
      await Promise.all([scripts.close(), modules.close()]);
    },
  };
}
