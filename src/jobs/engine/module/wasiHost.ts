/**
 * Runs a WASI preview 1 module (`tool.wasm`) without access to the machine. It gets its files,
 * arguments and variables, and a clock and random numbers that are the same in a replay.
 *
 * A module may import `wn.call` to ask for the same steps as a script:
 *
 *     call(request, request_length, answer, answer_size) -> answer_length
 *
 * `request` is JSON such as `["run", ["make"]]`, and the answer `{"result": …}` or `{"error": …}`.
 * It lacks each property in which the worker has masked a secret, and lists those under `masked`.
 * If the answer is longer than `answer_size`, it is cut off. A call with a request of length 0 gets
 * the last answer again.
 */
import { File, OpenFile, WASI, wasi } from '@bjorn3/browser_wasi_shim';
import { utf8 } from '../../../core/bytes.js';
import { hash } from '../../../core/model/crypto.js';
import { MODULE_MEMORY_PAGES_MAX } from '../limits.js';
import {
  moduleArguments,
  type RecordedStep,
  type ExecutionInput,
  type Program,
} from '../engine.js';
import { bytesOf, type Scratch } from '../fileContent.js';
import { withMemoryLimit } from './boundMemory.js';
import { FileDescriptor, ModuleFileSystem, type WrittenFile } from './fileSystem.js';
import { contentOfPages, type PagedFile } from './pages.js';
import { Printer } from './printer.js';
import { UnflushedText } from './unflushedText.js';

/** Node's type definitions lack the functions of `WebAssembly`. */
declare const WebAssembly: {
  compile(bytes: Uint8Array): Promise<WebAssembly.Module>;
  instantiate(module: WebAssembly.Module, imports: object): Promise<Instance>;
};

interface Instance {
  readonly exports: { readonly memory: Memory; readonly _start: () => unknown };
}

interface Memory {
  readonly buffer: ArrayBuffer;
}

export type StepOutcome = Pick<RecordedStep, 'timeMs' | 'result' | 'error' | 'masked'>;

export interface BlockingStepClient {
  /** Asks for a step, and blocks until its outcome is here. */
  readonly ask: (call: string, args: readonly unknown[]) => StepOutcome;
  /** Prints text by a `log` step, without blocking. */
  readonly print: (text: string) => void;
}

export interface ModuleExit {
  readonly exit: number;
  /** The end of what the module wrote to standard output. */
  readonly output: string;
  /** Empty unless `exit` is 0. */
  readonly files: readonly WrittenFile[];
}

export interface ModuleStart extends Pick<ExecutionInput, 'seed' | 'startMs'> {
  readonly program: Omit<Program, 'files'>;
  /** The module and its input files, in the scratch. */
  readonly files: ReadonlyMap<string, PagedFile>;
  /** The memory of an `UnflushedText`, for standard output and for standard error. */
  readonly unflushed: readonly [SharedArrayBuffer, SharedArrayBuffer];
}

/** Throws if the module isn't a program, or if it crashed. */
export async function runModule(
  start: ModuleStart,
  scratch: Scratch,
  steps: BlockingStepClient,
): Promise<ModuleExit> {
  const { entry, input, folder, env = {} } = start.program;
  const code = contentOfPages(scratch, start.files.get(entry) ?? { size: 0, pages: [] });
  const isOwnInput = folder === undefined && moduleArguments(input).includes(entry);
  const inputs = new Map([...start.files].filter(([path]) => path !== entry || isOwnInput));
  const module = await WebAssembly.compile(withMemoryLimit(bytesOf(code), MODULE_MEMORY_PAGES_MAX));
  const host = new Host(start, steps);
  const out = new Printer(steps.print, new UnflushedText(start.unflushed[0]));
  const errors = new Printer(steps.print, new UnflushedText(start.unflushed[1]));
  host.flush = () => [out, errors].forEach((printer) => printer.flush());
  const system = new ModuleFileSystem(scratch, inputs, () => host.timeNs);
  const shim = new WASI(
    [entry, ...moduleArguments(input)],
    Object.entries(env).map(([name, value]) => `${name}=${value}`),
    [new OpenFile(new File([])), out, errors, system.preopen()],
    { debug: false },
  );
  const own = host.imports(shim);
  const instance = await WebAssembly.instantiate(module, {
    wasi_snapshot_preview1: { ...shim.wasiImport, ...own.wasi },
    wn: own.wn,
  });
  if (typeof instance.exports._start !== 'function') {
    throw new TypeError(`${entry} isn’t a program: it exports no _start`);
  }
  host.memory = instance.exports.memory;
  let exit: number;
  try {
    exit = shim.start(instance);
  } finally {
    // A module that crashes has often printed why.
    host.flush();
  }
  if (exit !== 0) {
    const paths = system.written().map(({ path }) => path);
    if (paths.length > 0) steps.print(`wn: not kept, because the module failed: ${listed(paths)}`);
    return { exit, output: out.last, files: [] };
  }
  const removed = system.removedInputs();
  if (removed.length > 0) {
    steps.print(`wn: removed by the module, but not from the workspace: ${listed(removed)}`);
  }
  return { exit, output: out.last, files: system.outputFiles() };
}

const PATHS_LISTED_MAX = 20;

function listed(paths: readonly string[]): string {
  const more =
    paths.length > PATHS_LISTED_MAX ? ` and ${paths.length - PATHS_LISTED_MAX} more` : '';
  return paths.slice(0, PATHS_LISTED_MAX).join(', ') + more;
}

/** The clock, randomness and steps of one run. */
class Host {
  memory: Memory = { buffer: new ArrayBuffer(0) };
  flush = (): void => undefined;
  timeNs: bigint;
  private randomBlocks = 0;
  private answer: Uint8Array = new Uint8Array();

  constructor(
    private readonly start: Pick<ExecutionInput, 'seed' | 'startMs'>,
    private readonly steps: BlockingStepClient,
  ) {
    this.timeNs = toNs(start.startMs);
  }

  imports(shim: WASI) {
    const { args, fds } = shim;
    const noSocket = (fd: number): number =>
      fds[fd] === undefined ? wasi.ERRNO_BADF : wasi.ERRNO_NOTSOCK;
    return {
      wn: { call: this.call },
      wasi: {
        // Replaces the WASI shim's version, which counts characters instead of bytes.
        args_sizes_get: (count: number, size: number): number => {
          const bytes = args.map((arg) => utf8(arg).byteLength + 1);
          this.view.setUint32(count, args.length, true);
          this.view.setUint32(
            size,
            bytes.reduce((sum, length) => sum + length, 0),
            true,
          );
          return wasi.ERRNO_SUCCESS;
        },
        clock_time_get: (_clock: number, _precision: bigint, at: number): number => {
          // Grows with each call, so that a program that polls the clock doesn't loop for ever.
          this.timeNs += 1_000n;
          this.view.setBigUint64(at, this.timeNs, true);
          return wasi.ERRNO_SUCCESS;
        },
        random_get: (at: number, length: number): number => {
          const target = new Uint8Array(this.memory.buffer, at, length);
          for (let from = 0; from < length; from += 32) {
            const block = hash(
              'wn/script-seed/1',
              utf8(`${this.start.seed}/${this.randomBlocks++}`),
            );
            target.set(block.subarray(0, length - from), from);
          }
          return wasi.ERRNO_SUCCESS;
        },
        fd_read: this.transfer(shim, 'fd_read', 'read'),
        fd_pread: this.transfer(shim, 'fd_pread', 'read'),
        fd_write: this.transfer(shim, 'fd_write', 'write'),
        fd_pwrite: this.transfer(shim, 'fd_pwrite', 'write'),
        poll_oneoff: this.poll,
        sched_yield: () => wasi.ERRNO_SUCCESS,
        sock_accept: noSocket,
        sock_recv: noSocket,
        sock_send: noSocket,
        sock_shutdown: noSocket,
      },
    };
  }

  /** Moves bytes between a file and the module's memory. The shim serves all other descriptors. */
  private transfer({ fds, wasiImport }: WASI, name: string, method: 'read' | 'write') {
    return (fd: number, list: number, count: number, ...rest: [number] | [bigint, number]) => {
      const file = fds[fd];
      if (!(file instanceof FileDescriptor)) return wasiImport[name]!(fd, list, count, ...rest);
      const [offset, resultAt] = rest.length === 1 ? [undefined, rest[0]] : rest;
      let total = 0;
      let errno: number = wasi.ERRNO_SUCCESS;
      for (const { buf, buf_len: length } of wasi.Iovec.read_bytes_array(this.view, list, count)) {
        const bytes = new Uint8Array(this.memory.buffer, buf, length);
        const [failure, moved] = file[method](
          bytes,
          offset === undefined ? offset : offset + BigInt(total),
        );
        [errno, total] = [failure, total + moved];
        if (errno !== wasi.ERRNO_SUCCESS || moved < length) break;
      }
      this.view.setUint32(resultAt, total, true);
      return errno;
    };
  }

  private get view(): DataView {
    return new DataView(this.memory.buffer);
  }

  private readonly call = (at: number, length: number, to: number, size: number): number => {
    if (length > 0) {
      const text = Buffer.from(this.memory.buffer, at, length).toString();
      const { result = null, error, masked } = this.ask(...parseRequest(text));
      const data = structuredClone(error ?? result);
      for (const name of masked ?? []) Reflect.deleteProperty(data as object, name);
      const answer = { [error === undefined ? 'result' : 'error']: data, masked };
      this.answer = utf8(JSON.stringify(answer));
    }
    const shown = this.answer.subarray(0, size);
    new Uint8Array(this.memory.buffer, to, shown.byteLength).set(shown);
    return this.answer.byteLength;
  };

  private ask(call: string, args: readonly unknown[]): StepOutcome {
    this.flush();
    const outcome = this.steps.ask(call, args);
    const timeNs = toNs(outcome.timeMs);
    if (timeNs > this.timeNs) this.timeNs = timeNs;
    return outcome;
  }

  /** WASI's `poll_oneoff`: sleeps until the earliest subscribed time. Files are always ready. */
  private readonly poll = (from: number, to: number, count: number, events: number): number => {
    if (count === 0) return wasi.ERRNO_INVAL;
    const { view } = this;
    const all = Array.from({ length: count }, (_, at) => {
      const subscription = wasi.Subscription.read_bytes(view, from + at * SUBSCRIPTION_BYTES);
      const isTime = subscription.eventtype === wasi.EVENTTYPE_CLOCK;
      // The shim reads the flags at a wrong offset.
      const flags = view.getUint16(from + at * SUBSCRIPTION_BYTES + SUBSCRIPTION_FLAGS_AT, true);
      const isAbsolute = (flags & wasi.SUBCLOCKFLAGS_SUBSCRIPTION_CLOCK_ABSTIME) !== 0;
      const dueNs = isTime ? subscription.timeout + (isAbsolute ? 0n : this.timeNs) : 0n;
      return { subscription, dueNs };
    });
    const firstNs = all.reduce(
      (least, { dueNs }) => (dueNs < least ? dueNs : least),
      all[0]!.dueNs,
    );
    if (firstNs > this.timeNs) {
      this.ask('sleep', [`${(firstNs - this.timeNs + 999_999n) / 1_000_000n}ms`]);
    }
    const due = all.filter(({ dueNs }) => dueNs <= firstNs);
    due.forEach(({ subscription }, at) => {
      const event = new wasi.Event(
        subscription.userdata,
        wasi.ERRNO_SUCCESS,
        subscription.eventtype,
      );
      event.write_bytes(this.view, to + at * EVENT_BYTES);
    });
    this.view.setUint32(events, due.length, true);
    return wasi.ERRNO_SUCCESS;
  };
}

const [SUBSCRIPTION_BYTES, SUBSCRIPTION_FLAGS_AT, EVENT_BYTES] = [48, 40, 32];

function toNs(ms: number): bigint {
  return BigInt(Math.round(ms)) * 1_000_000n;
}

function parseRequest(text: string): readonly [call: string, args: readonly unknown[]] {
  const [call, ...args] = JSON.parse(text) as readonly unknown[];
  if (typeof call === 'string') return [call, args];
  throw new TypeError(`wn.call needs a request such as ["run", ["make"]], not ${text}`);
}
