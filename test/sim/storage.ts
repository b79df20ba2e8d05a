/**
 * A process's access to a simulated disk (`disk.ts`). Writes are visible at once, as in a page
 * cache, and acknowledged later. In between, the process may be killed or the power cut.
 */
import { crc32 } from 'node:zlib';
import { WnError } from '../../src/core/errors.js';
import type { Path, Storage } from '../../src/core/ports.js';
import { checkRelativePath } from '../../src/node/disk/paths.js';
import { diskFault } from './disk.js';
import type { SimDisk, State } from './disk.js';

export class SimStorage implements Storage {
  readonly #disk: SimDisk;
  #alive = true;
  #poison: WnError | null = null;

  /** Use `SimDisk.open`. */
  constructor(disk: SimDisk) {
    this.#disk = disk;
  }

  /** Called by the disk when the process dies. */
  die(): void {
    this.#alive = false;
  }

  read(path: Path, from?: number, to?: number): Promise<Uint8Array | null> {
    return this.#whileAlive(async () => this.readSync(path, from, to));
  }

  crc32(bytes: Uint8Array, ofBytesBefore = 0): number {
    return crc32(bytes, ofBytesBefore);
  }

  readSync(path: Path, from = 0, to = Infinity): Uint8Array | null {
    checkRelativePath(path);
    if (!this.#alive) throw new Error('a dead process reads');
    this.#disk.failIfPlanned('read', path);
    const bytes = this.#disk.bytes(path);
    return bytes === null ? null : bytes.slice(from, Math.max(from, to));
  }

  size(path: Path): Promise<number | null> {
    return this.#whileAlive(async () => {
      checkRelativePath(path);
      return this.#disk.bytes(path)?.byteLength ?? null;
    });
  }

  list(prefix: Path): Promise<readonly Path[]> {
    return this.#whileAlive(async () => {
      if (prefix !== '') checkRelativePath(prefix);
      return this.#disk.paths(prefix);
    });
  }

  append(path: Path, bytes: Uint8Array): Promise<void> {
    return this.appendAll([{ path, bytes }]);
  }

  appendAll(writes: readonly { readonly path: Path; readonly bytes: Uint8Array }[]): Promise<void> {
    const paths = writes.map(({ path }) => path);
    return this.#write(paths, async () => {
      const added = writes.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
      for (const path of paths) this.#disk.checkWrite(path, added);
      const states = writes.map(({ path, bytes }) => {
        const old = this.#disk.bytes(path) ?? new Uint8Array(0);
        return this.#disk.push(path, joined(old, bytes), { mayTear: true });
      });
      await this.#acknowledge(states);
    });
  }

  truncate(path: Path, length: number): Promise<void> {
    return this.#write([path], async () => {
      this.#disk.checkWrite(path, 0);
      const old = this.#disk.bytes(path);
      if (old === null) throw diskFault('ENOENT', path);
      await this.#acknowledge([this.#disk.push(path, old.slice(0, length))]);
    });
  }

  replace(path: Path, bytes: Uint8Array | readonly Uint8Array[], lasting = true): Promise<void> {
    // The `slice` of a Buffer would be no copy, and the caller may fill it again.
    const copy =
      bytes instanceof Uint8Array ? new Uint8Array(bytes) : Uint8Array.from(Buffer.concat(bytes));
    return this.#write([path], async () => {
      this.#disk.checkWrite(path, copy.byteLength);
      if (lasting) {
        await this.#pause(); // the temporary file is written
        await this.#acknowledge([this.#disk.push(path, copy)]);
      } else {
        this.#disk.push(path, copy, { mayTear: true });
      }
    });
  }

  create(path: Path, bytes: Uint8Array): Promise<boolean> {
    const copy = bytes.slice();
    return this.#write([path], async () => {
      if (this.#disk.exists(path)) return false;
      this.#disk.checkWrite(path, copy.byteLength);
      await this.#pause(); // the temporary file is written
      if (this.#disk.exists(path)) return false;
      await this.#acknowledge([this.#disk.push(path, copy)]);
      return true;
    });
  }

  remove(path: Path): Promise<void> {
    return this.#write([path], async () => {
      this.#disk.checkWrite(path, 0);
      if (this.#disk.bytes(path) === null) return;
      await this.#acknowledge([this.#disk.push(path, null)]);
    });
  }

  lock(path: Path): Promise<(() => void) | null> {
    return this.#write([path], async () => this.#disk.lock(path, this));
  }

  /** Runs `run` immediately up to its first wait. The promises of a dead process never settle. */
  #whileAlive<T>(run: () => Promise<T>): Promise<T> {
    return this.#alive ? run() : new Promise(() => undefined);
  }

  #write<T>(paths: readonly Path[], run: () => Promise<T>): Promise<T> {
    return this.#whileAlive(async () => {
      for (const path of paths) checkRelativePath(path);
      if (this.#poison !== null) throw this.#poison;
      return run();
    });
  }

  async #pause(): Promise<void> {
    await this.#disk.pause();
    await this.#whileAlive(async () => undefined);
  }

  async #acknowledge(states: readonly State[]): Promise<void> {
    await this.#pause();
    try {
      for (const { path } of states) this.#disk.failIfPlanned('sync', path);
    } catch (error) {
      this.#poison ??= new WnError('failed', 'the disk failed to store a write', { cause: error });
    }
    if (this.#poison !== null) throw this.#poison;
    for (const state of states) this.#disk.keep(state);
  }
}

/** Number of bytes used in each buffer. Appends use the space after them. */
const written = new WeakMap<ArrayBufferLike, number>();

/** Joins two arrays without changing `a`. An append to an older state of a file gets a copy. */
function joined(a: Uint8Array, b: Uint8Array): Uint8Array {
  const length = a.byteLength + b.byteLength;
  let { buffer } = a;
  if (written.get(buffer) !== a.byteLength || buffer.byteLength < length) {
    buffer = new ArrayBuffer(2 * length);
    new Uint8Array(buffer).set(a);
  }
  written.set(buffer, length);
  const bytes = new Uint8Array(buffer, 0, length);
  bytes.set(b, a.byteLength);
  return bytes;
}
