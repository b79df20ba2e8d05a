/** A buffer for a long response. Beyond a size limit, it moves its bytes to a temporary file. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SPOOL_MEMORY_BYTES_MAX } from '../../core/limits.js';
import { withFileErrors } from './faults.js';

export class SpillBuffer {
  #size = 0;
  /** The bytes that haven't been written to the temporary file. */
  #pieces: Buffer[] = [];
  #waiting = 0;
  #file: ReturnType<typeof newFile> | null = null;

  get size(): number {
    return this.#size;
  }

  add(piece: Buffer): void {
    this.#pieces.push(piece);
    this.#size += piece.byteLength;
    this.#waiting += piece.byteLength;
    if (this.#waiting > SPOOL_MEMORY_BYTES_MAX) this.#flush();
  }

  /** Reads `length` bytes, or up to the end. */
  read(at: number, length: number): Buffer {
    if (this.#file === null) {
      if (this.#pieces.length > 1) this.#pieces = [Buffer.concat(this.#pieces)];
      return (this.#pieces[0] ?? Buffer.alloc(0)).subarray(at, at + length);
    }
    if (this.#waiting > 0) this.#flush();
    const bytes = Buffer.allocUnsafe(Math.max(0, Math.min(length, this.#size - at)));
    for (let done = 0; done < bytes.byteLength;) {
      done += fs.readSync(this.#file.fd, bytes, done, bytes.byteLength - done, at + done);
    }
    return bytes;
  }

  close(): void {
    if (this.#file === null) return;
    fs.closeSync(this.#file.fd);
    fs.rmSync(this.#file.folder, { recursive: true, force: true });
    this.#file = null;
    [this.#pieces, this.#size] = [[], 0];
  }

  #flush(): void {
    withFileErrors(tmpdir(), () => {
      const { fd } = (this.#file ??= newFile());
      for (const piece of this.#pieces) fs.writeSync(fd, piece);
    });
    [this.#pieces, this.#waiting] = [[], 0];
  }
}

function newFile() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'wn-spool-'));
  return { fd: fs.openSync(join(folder, 'bytes'), 'w+', 0o600), folder };
}
