/**
 * Shows a command's progress on stderr: a bar if the total is known, otherwise a count. Only on a
 * terminal, and never with `--quiet` or `--json`. Also ends long work at Ctrl-C.
 */
import type { OutputSink } from '../app/workspace/context.js';
import { interruptedError } from '../app/workspace/failure.js';
import { sizeText } from '../core/text/sizes.js';
import type { Clock } from '../core/ports.js';
import type { ProgressPort } from '../core/progress.js';
import {
  deliverPendingSigint,
  runUntilKilled,
  runUntilSigint,
  startSigintWatchdog,
} from '../node/breakOnSigint.js';
import { trimCommandMemory } from '../node/trimMemory.js';
import type { ProcessInterruption } from './interrupt.js';
import { truncate } from '../core/text/width.js';

const REDRAW_MS = 100;
/** A server goes on after its long work, and must not leave the bar there. */
const STALE_MS = 1_000;
/** A command that was interrupted may still commit the last saves, if that is quick. */
const LAST_WORK_MS = 500;
const NEW_COPY_GARBAGE_BYTES = 32_000_000;
const IMPORT_FILES_MIN = 2_000;
const LONG_WORK_CHUNK_BYTES = 32_000_000;
const LONG_TRANSFER_BYTES = 200_000;
const BAR_CHARS = 24;
const CLEAR_LINE = '\r\u001b[2K';

export class CommandProgress implements ProgressPort {
  /**
   * False for a command that runs until it is stopped. It needs whole caches to shut down, and
   * shouldn't poll for Ctrl-C while it is idle.
   */
  stopsSynchronousWork = true;
  /** True for a command that fills a new copy. It takes a little more memory to save time. */
  makesCopy = false;
  #drawnMs = -Infinity;
  #isHidden = false;
  #chunkBytes = 0;
  /** Stopped work may have left a cache half changed, so no scan may follow it. */
  #wasStopped = false;
  /** Set while a bar is on the screen. */
  #cancelTimer: (() => void) | null = null;

  /** `terminal` is null if nothing is to be shown. */
  constructor(
    private readonly terminal: OutputSink | null,
    private readonly clock: Clock,
    private readonly interruption: ProcessInterruption,
  ) {}

  /** `bin/load.js` then tunes V8 and Node's buffers. */
  becomeEndless(): void {
    this.stopsSynchronousWork = false;
    (process as NodeJS.EventEmitter).emit('wn:endless');
  }

  show(label: string, done: number, total?: number): void {
    if (this.terminal !== null) this.#draw(() => `${label} ${progressText(done, total)}`);
  }

  showBytes(label: string, bytes: number): void {
    if (bytes >= LONG_TRANSFER_BYTES) this.#draw(() => `${label} ${sizeText(bytes)}`);
  }

  countChunkBytes(bytes: number): void {
    this.#chunkBytes += bytes;
    if (this.stopsSynchronousWork && this.#chunkBytes >= LONG_WORK_CHUNK_BYTES) announceLongWork();
  }

  #draw(line: () => string): void {
    if (this.terminal === null || this.#isHidden) return;
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.#drawnMs < REDRAW_MS) return;
    this.#drawnMs = nowMs;
    this.#write(truncate(line(), this.terminal.columns - 1, ''));
    this.#cancelTimer?.();
    this.#cancelTimer = this.clock.after(STALE_MS, () => this.clear());
  }

  async step(label: string, done: number, total?: number): Promise<void> {
    this.show(label, done, total);
    if (await this.isInterrupted()) throw interruptedError();
    const isLong = this.stopsSynchronousWork && isImport(label, total);
    if (isLong || (this.makesCopy && label === 'receiving')) announceLongWork();
    await trimCommandMemory(this.makesCopy ? NEW_COPY_GARBAGE_BYTES : undefined);
  }

  async interruptible<T>(work: () => T): Promise<T> {
    if (!this.stopsSynchronousWork || this.interruption.hasLongGrace) return work();
    startSigintWatchdog();
    const timeoutMs = (await this.isInterrupted()) ? LAST_WORK_MS : undefined;
    const ended = this.#wasStopped ? null : runUntilSigint(work, timeoutMs);
    if (ended !== null) return ended.result;
    this.#wasStopped = true;
    if (this.interruption.reason === undefined) process.emit('SIGINT', 'SIGINT');
    throw interruptedError();
  }

  async killable<T>(label: string, work: () => T): Promise<T> {
    this.#drawnMs = -Infinity;
    this.#draw(() => `${label}…`);
    if (await this.isInterrupted()) throw interruptedError();
    announceMerging(true);
    try {
      return this.interruption.mayDieAtOnce ? runUntilKilled(work) : work();
    } finally {
      announceMerging(false);
    }
  }

  /** Removes the bar, if there is one. */
  clear(): void {
    if (this.#cancelTimer === null) return;
    this.#cancelTimer();
    this.#cancelTimer = null;
    this.#write('');
  }

  /** Removes the bar, and draws none until the returned function is called. */
  hide(): () => void {
    this.clear();
    this.#isHidden = true;
    return () => void (this.#isHidden = false);
  }

  /** Returns a sink that removes the bar before each write, so that no text lands in it. */
  clearing(sink: OutputSink): OutputSink {
    if (this.terminal === null) return sink;
    const write: OutputSink['write'] = (chunk) => (this.clear(), sink.write(chunk));
    return Object.create(sink, { write: { value: write } }) as OutputSink;
  }

  /** Doesn't wait or fail, because the next update replaces a bar that wasn't written. */
  #write(line: string): void {
    this.terminal?.write(CLEAR_LINE + line).catch(() => undefined);
  }

  protected async isInterrupted(): Promise<boolean> {
    // Twice, because the first turn may come before the event loop has looked for signals.
    for (let turn = 0; turn < 2; turn++) await new Promise(setImmediate);
    deliverPendingSigint();
    const { reason, hasLongGrace } = this.interruption;
    return reason !== undefined && reason !== 'EPIPE' && !hasLongGrace;
  }
}

/** `bin/load.js` then tunes V8. */
function announceLongWork(): void {
  (process as NodeJS.EventEmitter).emit('wn:long-work');
}

/** `bin/load.js` lets V8 keep less garbage meanwhile. */
function announceMerging(isMerging: boolean): void {
  (process as NodeJS.EventEmitter).emit('wn:merging', isMerging);
}

export function isImport(label: string, total = 0): boolean {
  return label === 'reading' && total >= IMPORT_FILES_MIN;
}

/** `[=======>                ] 31% 31/100`, or `31`. */
export function progressText(done: number, total?: number): string {
  if (total === undefined || total <= 0) return String(done);
  const share = Math.min(1, done / total);
  const filled = Math.round(share * BAR_CHARS);
  const bar = `${'='.repeat(filled)}${' '.repeat(BAR_CHARS - filled)}`;
  return `[${bar}] ${Math.floor(share * 100)}% ${done}/${total}`;
}
