/**
 * Checks many files on threads beside the caller's. A scan of 100,000 files does little but `lstat`.
 *
 * The threads go from the last file to the first, the caller from the first to the last. If no
 * thread has checked a file yet, the caller checks it, and the threads leave it out. So nobody
 * waits, and a thread that dies or doesn't start costs only the time that it would have saved.
 */
import { availableParallelism } from 'node:os';
import { SHARE_ENV, Worker } from 'node:worker_threads';
import { PARALLEL_STAT_FILES_MIN, PARALLEL_STAT_THREADS_MAX } from '../../core/limits.js';
import type { LookAheadOptions, ParallelStatCheck, PackedFileStats } from '../../core/ports.js';
import { builtFile } from '../builtFile.js';
import { UnchangedFileChecker, type SharedScanBuffers } from './lookShared.js';
import { hasSameInode, lstatIfExists } from './workFile.js';

/** Sources use the built one, too, since a thread loads no TypeScript. */
const THREAD = builtFile('lookthread.cjs');
/** Size of a thread's young heap generation. Its objects are short-lived, so 2 MiB is enough. */
const THREAD_YOUNG_MIB = 2;
/** Setting a check up takes as long as a `stat` of so many files. */
const PACKED_CHECK_FILES_MIN = 50;

/** Returns how many threads to start. None for few files, since a start takes about 40 ms. */
export function statThreadCount(files: number, processors?: number): number {
  if (files < PARALLEL_STAT_FILES_MIN) return 0;
  return Math.min((processors ?? availableParallelism()) - 1, PARALLEL_STAT_THREADS_MAX);
}

/** Threads that have started, and wait for their files. */
const spareThreads: Worker[] = [];

/** Lets threads start on the other cores while the caller reads the list of files. */
export function prepareStatThreads(files: number): void {
  const count = statThreadCount(files);
  while (spareThreads.length < count) spareThreads.push(startThread(THREAD));
}

/** Null for a few files. Even without threads, the check is several times as fast as `stat`. */
export function lookAhead(
  root: string,
  files: PackedFileStats,
  options: LookAheadOptions = {},
): ParallelStatCheck | null {
  const count = files.offsets.length;
  if (count < PACKED_CHECK_FILES_MIN) return null;
  const threads = options.isInBackground
    ? 0
    : Math.max(statThreadCount(count), spareThreads.length);
  return startStatThreads(root, files, threads, THREAD, options);
}

/** Checks `files` below the folder `root` on so many threads. */
export function startStatThreads(
  root: string,
  files: PackedFileStats,
  threads: number,
  program = THREAD,
  { reportsUnwatched = false, isInBackground = false }: LookAheadOptions = {},
): ThreadedStatChecker {
  const count = files.offsets.length;
  const shared: SharedScanBuffers = {
    // The system resolves a short path faster. But the current folder may change during a long check.
    root: !isInBackground && hasSameInode(lstatIfExists('.'), lstatIfExists(root)) ? '.' : root,
    files,
    reportsUnwatched,
    states: new Uint8Array(new SharedArrayBuffer(count)),
    rest: new Int32Array(new SharedArrayBuffer(4)),
  };
  shared.rest[0] = count;
  const workers = Array.from({ length: threads }, () => spareThreads.pop() ?? startThread(program));
  for (const worker of workers) worker.postMessage(shared);
  return new ThreadedStatChecker(shared, workers);
}

function startThread(program: string): Worker {
  const thread = new Worker(program, {
    env: SHARE_ENV,
    resourceLimits: { maxYoungGenerationSizeMb: THREAD_YOUNG_MIB },
  });
  thread.on('error', () => undefined); // the caller checks the files that the thread left
  thread.unref();
  return thread;
}

export class ThreadedStatChecker extends UnchangedFileChecker implements ParallelStatCheck {
  private readonly exits: readonly Promise<unknown>[];

  constructor(
    private readonly shared: SharedScanBuffers,
    threads: readonly Worker[],
  ) {
    super(shared);
    this.exits = threads.map((thread) => new Promise((resolve) => thread.on('exit', resolve)));
  }

  /** Makes the threads end soon; there is no need to wait for that. */
  stop(): void {
    Atomics.store(this.shared.rest, 0, 0);
  }

  /** Resolves when all threads have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.exits);
  }
}
