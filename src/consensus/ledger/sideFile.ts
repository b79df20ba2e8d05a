/**
 * An append-only index file next to the ledger that can be rebuilt. New data stays in memory until
 * the next checkpoint.
 */
import { concat } from '../../core/bytes.js';
import type { WnError } from '../../core/errors.js';
import type { Path, Storage } from '../../core/ports.js';

export class BufferedIndexFile {
  private tail: Uint8Array[] = [];
  private tailBytes = 0;

  /** `written` is the valid length of the file; anything after it is cut off. */
  constructor(
    private readonly storage: Storage,
    readonly path: Path,
    private written: number,
    private readonly damageError: (path: Path) => WnError,
  ) {}

  get size(): number {
    return this.written + this.tailBytes;
  }

  /** Size of the data in memory. */
  get unwritten(): number {
    return this.tailBytes;
  }

  append(bytes: Uint8Array): void {
    this.tail.push(bytes);
    this.tailBytes += bytes.byteLength;
  }

  /** Returns bytes [from, to). Throws `damage` if the file is too short. */
  read(from: number, to: number): Uint8Array {
    const end = Math.min(to, this.written);
    const onDisk = from < end ? this.storage.readSync(this.path, from, end) : null;
    if (from < end && onDisk?.byteLength !== end - from) throw this.damageError(this.path);
    if (to <= this.written) return onDisk ?? new Uint8Array(0);
    const inMemory = this.joined().subarray(Math.max(from - this.written, 0), to - this.written);
    return onDisk === null ? inMemory : concat([onDisk, inMemory]);
  }

  /** Joins the appended pieces, so that a read needs no search. */
  private joined(): Uint8Array {
    if (this.tail.length > 1) this.tail = [concat(this.tail)];
    return this.tail[0] ?? new Uint8Array(0);
  }

  /** Writes the data in memory to disk; durable when resolved. */
  async write(): Promise<void> {
    const size = await this.storage.size(this.path);
    if (size !== null && size > this.written) await this.storage.truncate(this.path, this.written);
    if (this.tailBytes === 0) return;
    await this.storage.append(this.path, this.joined());
    this.written += this.tailBytes;
    this.tail = [];
    this.tailBytes = 0;
  }
}
