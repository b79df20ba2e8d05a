/** Raw deflate with zlib. Compresses on the thread pool, and limits the size of inflated data. */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import type { Deflate } from '../core/ports.js';

export const nodeDeflate: Deflate = {
  async deflateRaw(bytes) {
    // Looked up here, because that loads zlib, which most commands don't need.
    return plain(await promisify(zlib.deflateRaw)(bytes));
  },
  inflateRaw(bytes, sizeMax) {
    try {
      const options = { maxOutputLength: Math.max(1, sizeMax), info: true };
      const { buffer, engine } = zlib.inflateRawSync(bytes, options) as unknown as Inflated;
      const whole = engine.bytesWritten === bytes.byteLength && buffer.byteLength <= sizeMax;
      return whole ? plain(buffer) : null;
    } catch {
      return null; // cut short, not deflate, or too large
    }
  },
};

/**
 * The result of zlib's synchronous calls with `info`, which Node's types lack. `bytesWritten`
 * counts the input taken.
 */
export interface Inflated {
  readonly buffer: Buffer;
  readonly engine: { readonly bytesWritten: number };
}

/** Views a Buffer as a plain Uint8Array, whose `slice` copies instead of sharing memory. */
function plain(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.byteLength);
}
