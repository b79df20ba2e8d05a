/**
 * Cuts and hashes large contents on a thread beside the caller's. The caller's thread does that work
 * itself until the thread is ready. So a thread that dies or doesn't start costs only the time that it
 * would have saved.
 */
import { availableParallelism } from 'node:os';
import { SHARE_ENV, Worker } from 'node:worker_threads';
import { tryOr } from '../core/errors.js';
import { cutWindow, type ContentWindow, type CutChunk } from '../core/model/cutWindow.js';
import { builtFile } from './builtFile.js';

/** A thread starts after so many bytes. Smaller work would be over before the thread is ready. */
const THREAD_AFTER_BYTES = 12 * 1024 * 1024;
/** The thread takes 10 MB, which a process that runs for months should give back. */
const THREAD_IDLE_MS = 2_000;
/**
 * After so many bytes, the thread ends with the content, because the index needs memory for all those
 * chunks next. Another start then costs little beside the work done.
 */
const THREAD_LIFE_BYTES = 256 * 1024 * 1024;
const THREAD_YOUNG_MIB = 1;

export class ThreadedCutter {
  private thread: Worker | null = null;
  private isReady = false;
  /** Since the last `stop`. */
  private bytesCut = 0;
  /** The thread answers in this order. Null means that it has ended. */
  private readonly waiting: ((chunks: readonly CutChunk[] | null) => void)[] = [];
  private idleTimer: NodeJS.Timeout | undefined;

  /** Sources use the built program, too, since a thread loads no TypeScript. */
  constructor(
    private readonly program = builtFile('cutthread.cjs'),
    private readonly processors = availableParallelism(),
  ) {}

  /** True while the thread does the work. */
  get usesThread(): boolean {
    return this.isReady;
  }

  async cut(window: ContentWindow): Promise<readonly CutChunk[]> {
    clearTimeout(this.idleTimer);
    const before = this.bytesCut;
    this.bytesCut += window.bytes.length;
    // Tries only once for a stretch of work, since a system that refuses a thread would do so again.
    if (before < THREAD_AFTER_BYTES && this.bytesCut >= THREAD_AFTER_BYTES && this.processors > 1)
      this.thread = tryOr(null, () => this.start());
    const chunks = this.isReady ? await this.ask(window) : null;
    if (window.isLast && this.bytesCut >= THREAD_LIFE_BYTES) this.stop();
    clearTimeout(this.idleTimer);
    this.idleTimer = setTimeout(() => this.stop(), THREAD_IDLE_MS).unref();
    return chunks ?? cutWindow(window);
  }

  /** Ends the thread. Later work starts another one. */
  stop(): void {
    void this.thread?.terminate();
    this.thread = null;
    this.bytesCut = 0;
    this.noteEnd();
  }

  private ask(window: ContentWindow): Promise<readonly CutChunk[] | null> {
    this.thread?.ref();
    this.thread?.postMessage(window);
    return new Promise((resolve) => this.waiting.push(resolve));
  }

  private start(): Worker {
    const thread = new Worker(this.program, {
      env: SHARE_ENV,
      resourceLimits: { maxYoungGenerationSizeMb: THREAD_YOUNG_MIB },
    });
    thread.on('message', (chunks: readonly CutChunk[]) => {
      if (this.thread !== thread) return;
      this.isReady = true;
      this.waiting.shift()?.(chunks);
      if (this.waiting.length === 0) thread.unref();
    });
    thread.on('error', () => undefined).on('exit', () => this.thread === thread && this.noteEnd());
    thread.unref();
    return thread;
  }

  private noteEnd(): void {
    this.isReady = false;
    for (const resolve of this.waiting.splice(0)) resolve(null);
  }
}

let shared: ThreadedCutter | undefined;

/** All repositories of a process share one thread. */
export function cutOnThread(window: ContentWindow): Promise<readonly CutChunk[]> {
  return (shared ??= new ThreadedCutter()).cut(window);
}
