/**
 * Runs a WASI preview 1 module (`tool.wasm`) without access to the machine. It gets its files, its
 * arguments, and a clock and random numbers that are the same in a replay.
 *
 * A module may import `wn.call` to ask for the same steps as a script:
 *
 *     call(request, request_length, answer, answer_size) -> answer_length
 *
 * `request` is JSON such as `["run", ["make"]]`, and the answer `{"result": …}` or `{"error": …}`.
 * If the answer is longer than `answer_size`, it is cut off. A call with a request of length 0 gets
 * the last answer again.
 */
import {
  Directory,
  Fd,
  File,
  OpenFile,
  PreopenDirectory,
  WASI,
  wasi,
  type Inode,
} from '@bjorn3/browser_wasi_shim';
import { utf8 } from '../../../core/bytes.js';
import { hash } from '../../../core/model/crypto.js';
import { MODULE_OUTPUT_CHARS_KEPT, MODULE_MEMORY_PAGES_MAX } from '../limits.js';
import type { RecordedStep, ExecutionInput } from '../engine.js';
import { withMemoryLimit } from './boundMemory.js';

/** Output is printed in pieces of at least this size. */
const MODULE_PRINT_BYTES = 16 * 1024;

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

export type StepOutcome = Pick<RecordedStep, 'timeMs' | 'result' | 'error'>;

export interface BlockingStepClient {
  /** Asks for a step, and blocks until its outcome is here. */
  readonly ask: (call: string, args: readonly unknown[]) => StepOutcome;
  /** Prints text by a `log` step, without blocking. */
  readonly print: (text: string) => void;
}

/** The exit code, and the end of what the module wrote to standard output. */
export interface ModuleExit {
  readonly exit: number;
  readonly output: string;
}

/** Throws if the module isn't a program, or if it crashed. */
export async function runModule(
  start: Omit<ExecutionInput, 'records'>,
  steps: BlockingStepClient,
): Promise<ModuleExit> {
  const { entry, files, input } = start.program;
  const bytes = withMemoryLimit(files[entry] ?? new Uint8Array(), MODULE_MEMORY_PAGES_MAX);
  const module = await WebAssembly.compile(bytes);
  const host = new Host(start, steps);
  const [out, errors] = [new Printer(steps.print), new Printer(steps.print)];
  host.flush = () => [out, errors].forEach((printer) => printer.flush());
  const args = [entry, ...(Array.isArray(input) ? input.map(String) : [])];
  const root = new PreopenDirectory('.', buildFolderTree(files, entry));
  const shim = new WASI(args, [], [new OpenFile(new File([])), out, errors, root], {
    debug: false,
  });
  const own = host.imports(args);
  const instance = await WebAssembly.instantiate(module, {
    wasi_snapshot_preview1: { ...shim.wasiImport, ...own.wasi },
    wn: own.wn,
  });
  if (typeof instance.exports._start !== 'function') {
    throw new TypeError(`${entry} isn’t a program: it exports no _start`);
  }
  host.memory = instance.exports.memory;
  const exit = shim.start(instance);
  host.flush();
  return { exit, output: out.last };
}

function buildFolderTree(
  files: ExecutionInput['program']['files'],
  entry: string,
): Map<string, Inode> {
  const root = new Map<string, Inode>();
  for (const [path, bytes] of Object.entries(files)) {
    if (path === entry) continue;
    const names = path.split('/');
    const last = names.pop() ?? path;
    let folder = root;
    for (const name of names) {
      const known = folder.get(name);
      const next = known instanceof Directory ? known : new Directory(new Map());
      folder.set(name, next);
      folder = next.contents;
    }
    folder.set(last, new File(Uint8Array.from(bytes)));
  }
  return root;
}

/** The clock, randomness and steps of one run. */
class Host {
  memory: Memory = { buffer: new ArrayBuffer(0) };
  flush = (): void => undefined;
  private timeNs: bigint;
  private randomBlocks = 0;
  private answer: Uint8Array = new Uint8Array();

  constructor(
    private readonly start: Pick<ExecutionInput, 'seed' | 'startMs'>,
    private readonly steps: BlockingStepClient,
  ) {
    this.timeNs = toNs(start.startMs);
  }

  imports(args: readonly string[]) {
    return {
      wn: { call: this.call },
      wasi: {
        // Replaces the WASI shim's version, which counts characters instead of bytes.
        args_sizes_get: (count: number, size: number): number => {
          const bytes = args.map((arg) => utf8(arg).byteLength + 1);
          this.view.setUint32(count, args.length, true);
          this.view.setUint32(
            size,
            bytes.reduce((sum, subscription) => sum + subscription, 0),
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
        poll_oneoff: this.poll,
        sched_yield: () => wasi.ERRNO_SUCCESS,
        sock_accept: () => wasi.ERRNO_NOTSUP,
        sock_recv: () => wasi.ERRNO_NOTSUP,
        sock_send: () => wasi.ERRNO_NOTSUP,
        sock_shutdown: () => wasi.ERRNO_NOTSUP,
      },
    };
  }

  private get view(): DataView {
    return new DataView(this.memory.buffer);
  }

  private readonly call = (at: number, length: number, to: number, size: number): number => {
    if (length > 0) {
      const text = Buffer.from(this.memory.buffer, at, length).toString();
      const { result = null, error } = this.ask(...parseRequest(text));
      this.answer = utf8(JSON.stringify(error === undefined ? { result } : { error }));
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
      const isAbsolute = (subscription.flags & wasi.SUBCLOCKFLAGS_SUBSCRIPTION_CLOCK_ABSTIME) !== 0;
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

const [SUBSCRIPTION_BYTES, EVENT_BYTES] = [48, 32];

function toNs(ms: number): bigint {
  return BigInt(Math.round(ms)) * 1_000_000n;
}

function parseRequest(text: string): readonly [call: string, args: readonly unknown[]] {
  const [call, ...args] = JSON.parse(text) as readonly unknown[];
  if (typeof call === 'string') return [call, args];
  throw new TypeError(`wn.call needs a request such as ["run", ["make"]], not ${text}`);
}

/**
 * Buffers a module's output and prints it in large pieces, because each print is a recorded step.
 */
class Printer extends Fd {
  /** The end of everything that was printed. */
  last = '';
  private readonly decoder = new TextDecoder();
  private buffered = '';

  constructor(private readonly print: (text: string) => void) {
    super();
  }

  override fd_write(bytes: Uint8Array): { ret: number; nwritten: number } {
    const text = this.decoder.decode(bytes, { stream: true });
    this.buffered += text;
    this.last = (this.last + text).slice(-MODULE_OUTPUT_CHARS_KEPT);
    if (this.buffered.length >= MODULE_PRINT_BYTES) this.flush();
    return { ret: wasi.ERRNO_SUCCESS, nwritten: bytes.byteLength };
  }

  override fd_fdstat_get(): { ret: number; fdstat: wasi.Fdstat | null } {
    const fdstat = new wasi.Fdstat(wasi.FILETYPE_CHARACTER_DEVICE, 0);
    fdstat.fs_rights_base = BigInt(wasi.RIGHTS_FD_WRITE);
    return { ret: wasi.ERRNO_SUCCESS, fdstat };
  }

  flush(): void {
    // The step `log` adds a newline.
    if (this.buffered !== '') this.print(this.buffered.replace(/\n$/, ''));
    this.buffered = '';
  }
}
