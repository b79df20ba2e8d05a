/** Keeps many bytes in a file instead of in memory. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { SPOOL_MEMORY_BYTES_MAX } from '../../core/limits.js';
import { withFileErrors } from './faults.js';
import { assert, orNull } from '../../core/errors.js';
import { bufferOf } from '../../core/bytes.js';
import type { Spool } from '../../core/ports.js';
import { FILE_MODE, TEMP_PREFIX, writeFully } from './durable.js';
import { readBytes } from './readFile.js';

/** Without `fd`, the first `add` makes a file in `folder`, and removes its name at once. */
export class FileSpool implements Spool {
  #size = 0;

  constructor(
    private readonly folder: string,
    private fd: number | null = null,
  ) {}

  add(bytes: Uint8Array): number {
    withFileErrors(this.folder, () => writeFully(this.fd ?? this.#open(), bytes));
    return (this.#size += bytes.byteLength) - bytes.byteLength;
  }

  #open(): number {
    const path = join(this.folder, TEMP_PREFIX + randomBytes(8).toString('hex'));
    this.fd = fs.openSync(path, 'wx+', FILE_MODE);
    fs.rmSync(path, { force: true });
    return this.fd;
  }

  read(offset: number, length: number, room?: ArrayBuffer): Buffer {
    const { fd } = this;
    assert(fd !== null, 'only an open spool with content can be read');
    return bufferOf(
      withFileErrors(this.folder, () => readBytes(fd, offset, length, room && (() => room))),
    );
  }

  close(): void {
    if (this.fd !== null) fs.closeSync(this.fd);
    [this.fd, this.#size] = [null, 0];
  }
}

/** A kill loses at most this much of a buffer that is to be kept. */
const KEPT_MEMORY_BYTES_MAX = 1024 * 1024;

/** A buffer for a long response or upload. Beyond a size limit, it moves its bytes to a file. */
export class SpillBuffer {
  #size = 0;
  /** The bytes that haven't been written to the file. */
  #pieces: Buffer[] = [];
  #waiting = 0;
  #file: FileSpool | null = null;

  /** The file at `keptPath` stays after `close`. Without it, the file is a temporary one. */
  constructor(private readonly keptPath: string | null = null) {}

  /** Opens a file that was kept, for reading. */
  static of(keptPath: string): SpillBuffer {
    const buffer = new SpillBuffer(keptPath);
    const fd = fs.openSync(keptPath, 'r');
    buffer.#file = new FileSpool(dirname(keptPath), fd);
    buffer.#size = fs.fstatSync(fd).size;
    return buffer;
  }

  get size(): number {
    return this.#size;
  }

  add(piece: Buffer): void {
    this.#pieces.push(piece);
    this.#size += piece.byteLength;
    this.#waiting += piece.byteLength;
    const bytesMax = this.keptPath === null ? SPOOL_MEMORY_BYTES_MAX : KEPT_MEMORY_BYTES_MAX;
    if (this.#waiting > bytesMax) this.#flush();
  }

  /** Reads `length` bytes, or up to the end. */
  read(at: number, length: number): Buffer {
    if (this.#file === null) {
      if (this.#pieces.length > 1) this.#pieces = [Buffer.concat(this.#pieces)];
      return (this.#pieces[0] ?? Buffer.alloc(0)).subarray(at, at + length);
    }
    if (this.#waiting > 0) this.#flush();
    return this.#file.read(at, Math.max(0, Math.min(length, this.#size - at)));
  }

  close(): void {
    if (this.#file === null) return;
    this.#file.close();
    this.#file = null;
    [this.#pieces, this.#size] = [[], 0];
  }

  #flush(): void {
    this.#file ??= newKeptFile(this.keptPath) ?? new FileSpool(tmpdir());
    for (const piece of this.#pieces) this.#file.add(piece);
    [this.#pieces, this.#waiting] = [[], 0];
  }
}

/** Null if the file can't be made, as in a home folder that is read-only. */
function newKeptFile(path: string | null): FileSpool | null {
  if (path === null) return null;
  const make = (): FileSpool => {
    fs.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    return new FileSpool(dirname(path), fs.openSync(path, 'wx+', FILE_MODE));
  };
  return orNull(() => withFileErrors(path, make));
}
