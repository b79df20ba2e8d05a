/**
 * The port through which long work shows how far it is, and lets Ctrl-C end it. Node.js notices a
 * signal only between turns of its event loop, and work on a local disk may never let it turn.
 */

export interface ProgressPort {
  /** Only shows the numbers. Cheap enough to call for each item. */
  show(label: string, done: number, total?: number): void;
  /** Shows how many bytes of a transfer are done. Shows nothing while they are few. */
  showBytes?(label: string, bytes: number): void;
  /** Counts bytes of chunks that were stored, sent or received. Many of them make the work long. */
  countChunkBytes?(bytes: number): void;
  /** Says that the process runs until it is stopped, so that it keeps less memory. */
  becomeEndless?(): void;
  /**
   * Shows the numbers and lets the event loop turn. Throws `interrupted` after Ctrl-C, so call it
   * only where a crash would lose nothing.
   */
  step(label: string, done: number, total?: number): Promise<void>;
  /**
   * Runs synchronous work that may stop at any point, as in a crash. Ctrl-C stops it without running
   * its `finally` blocks, and this call then throws `interrupted`.
   */
  interruptible<T>(work: () => T): Promise<T>;
  /**
   * Shows the label, and runs long synchronous work that changes what is in memory, such as a merge.
   * A signal meanwhile ends the process at once, so call it only where a crash would lose nothing.
   */
  killable<T>(label: string, work: () => T): Promise<T>;
}

export const NO_PROGRESS: ProgressPort = {
  show: () => undefined,
  step: () => Promise.resolve(),
  interruptible: async (work) => work(),
  killable: async (_, work) => work(),
};

/** Work on fewer items is short, and Ctrl-C lets it finish. */
export const ITEMS_PER_STEP = 256;

/** Runs `work` on each item in turn, with a step after every `ITEMS_PER_STEP`. */
export async function forEachInSteps<T>(
  progress: ProgressPort,
  label: string,
  items: readonly T[],
  work: (item: T) => void | Promise<void>,
): Promise<void> {
  let done = 0;
  for (const item of items) {
    const running = work(item);
    if (running !== undefined) await running;
    if (++done % ITEMS_PER_STEP === 0) await progress.step(label, done, items.length);
  }
}

/** A smaller file is read or written so fast that Ctrl-C lets it finish. */
const LONG_FILE_BYTES = 16 * 1024 * 1024;

/** The step to take after each piece of a file of `size` bytes. Undefined for a small file. */
export function stepAfterPiece(
  progress: ProgressPort,
  label: string,
  size: number,
): ((bytes: number) => Promise<void>) | undefined {
  return size < LONG_FILE_BYTES ? undefined : (bytes) => progress.step(label, bytes, size);
}

/** Runs `work` on each piece of a file of `size` bytes, with steps between them if it is large. */
export async function forEachPiece(
  progress: ProgressPort,
  label: string,
  { size, pieces }: { readonly size: number; readonly pieces: () => Iterable<Uint8Array> },
  work?: (piece: Uint8Array) => Promise<void>,
): Promise<void> {
  const step = stepAfterPiece(progress, label, size);
  let bytes = 0;
  for (const piece of pieces()) {
    await work?.(piece);
    await step?.((bytes += piece.byteLength));
  }
}
