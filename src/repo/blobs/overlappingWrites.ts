/**
 * Writes of small blobs that wait for the disk at the same time. One after the other, the disk syncs
 * of a few hundred pictures would take longer than reading and hashing them.
 */
import type { Chunk } from '../history/transfer.js';

/** Each running write holds its content in memory, and up to two file descriptors. */
const RUNNING_MAX = 16;

interface RunningWrite<Result> {
  readonly hashes: readonly string[];
  readonly result: Promise<Result>;
}

export class OverlappingWrites<Result> {
  private readonly running: RunningWrite<Result>[] = [];

  /** `note` gets the results in the order of the writes, and only during `add` and `finish`. */
  constructor(
    private readonly write: (chunks: readonly Chunk[]) => Promise<Result>,
    private readonly note: (result: Result) => void,
  ) {}

  /** Begins to write the chunks that no running write has. May throw the error of an earlier write. */
  async add(chunks: readonly Chunk[]): Promise<void> {
    const fresh = chunks.filter(
      ({ hash }) => !this.running.some(({ hashes }) => hashes.includes(hash)),
    );
    if (fresh.length === 0) return;
    const result = this.write(fresh);
    // Node.js would end the process for a rejection that nobody awaits yet.
    result.catch(() => undefined);
    this.running.push({ hashes: fresh.map(({ hash }) => hash), result });
    if (this.running.length >= RUNNING_MAX) this.note(await this.running.shift()!.result);
  }

  /** Waits for all writes, even if one fails, because none may outlast the writer lock. */
  async finish(): Promise<void> {
    const settled = await Promise.allSettled(this.running.splice(0).map(({ result }) => result));
    for (const each of settled) if (each.status === 'fulfilled') this.note(each.value);
    for (const each of settled) if (each.status === 'rejected') throw each.reason;
  }
}
