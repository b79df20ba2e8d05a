/** Compresses with Node's zlib module, and limits the size of what it decompresses. */
import { promisify } from 'node:util';
import * as zlib from 'node:zlib';
import { plainBytes } from '../core/bytes.js';
import type { Deflate } from '../core/ports.js';

export const nodeDeflate: Deflate = {
  async deflateRaw(bytes, effort) {
    // With room for its whole output, a block of a log needs fewer trips to the thread pool.
    const chunkSize = outputRoomFor(bytes);
    const usual = effort === 'fast' ? { level: 1, chunkSize } : {};
    const options = looksRandom(bytes) ? { level: 0, chunkSize } : usual;
    // Looked up here, because that loads zlib, which most commands don't need.
    return plainBytes(await promisify(zlib.deflateRaw)(bytes, options));
  },
  inflateRaw(bytes, sizeMax) {
    try {
      const options = {
        maxOutputLength: Math.max(1, sizeMax),
        info: true,
        chunkSize:
          sizeMax <= SMALL_BYTES ? sizeMax + zlib.constants.Z_MIN_CHUNK : outputRoomFor(bytes),
      };
      const { buffer, engine } = zlib.inflateRawSync(bytes, options) as unknown as Inflated;
      const whole = engine.bytesWritten === bytes.byteLength && buffer.byteLength <= sizeMax;
      return whole ? plainBytes(buffer) : null;
    } catch {
      return null; // cut short, not deflate, or too large
    }
  },
  brotli(bytes, effort) {
    const { BROTLI_PARAM_QUALITY, BROTLI_PARAM_LGWIN, BROTLI_PARAM_SIZE_HINT } = zlib.constants;
    const params = {
      [BROTLI_PARAM_QUALITY]: effort === 'fast' ? FAST_BROTLI_QUALITY : BROTLI_QUALITY,
      [BROTLI_PARAM_LGWIN]: BROTLI_WINDOW_BITS,
      [BROTLI_PARAM_SIZE_HINT]: bytes.byteLength,
    };
    const chunkSize = bytes.byteLength + zlib.constants.Z_MIN_CHUNK;
    return zlib.brotliCompressSync(bytes, { params, chunkSize });
  },
  unbrotli(bytes, sizeMax, likelyBytes) {
    const chunkSize = likelyBytes + zlib.constants.Z_MIN_CHUNK;
    try {
      return zlib.brotliDecompressSync(bytes, { maxOutputLength: sizeMax, chunkSize });
    } catch {
      return null;
    }
  },
};

/** The lowest quality at which text gets smaller than in a Git pack. */
const BROTLI_QUALITY = 5;
const FAST_BROTLI_QUALITY = 2;
const BROTLI_WINDOW_BITS = 18;
/** Such an output gets all its room at once, so that zlib needn't join pieces. */
const SMALL_BYTES = 64 * 1024;
const SAMPLED_FROM_BYTES = 1024 * 1024;
const [SAMPLES, SAMPLE_BYTES] = [32, 1024];

/** Photos and videos don't shrink, and trying costs more than all the rest of an upload. */
function looksRandom(bytes: Uint8Array): boolean {
  if (bytes.byteLength < SAMPLED_FROM_BYTES) return false;
  const step = Math.floor(bytes.byteLength / SAMPLES);
  const sample = Buffer.concat(
    Array.from({ length: SAMPLES }, (_, at) => bytes.subarray(at * step, at * step + SAMPLE_BYTES)),
  );
  return zlib.deflateRawSync(sample).byteLength > 0.99 * sample.byteLength;
}

/** With room for an output as long as the input, zlib needs no second copy to join its pieces. */
function outputRoomFor({ byteLength }: Uint8Array): number {
  return Math.max(zlib.constants.Z_DEFAULT_CHUNK, Math.ceil(1.001 * byteLength));
}

/**
 * The result of zlib's synchronous calls with `info`, which Node's types lack. `bytesWritten`
 * counts the input taken.
 */
export interface Inflated {
  readonly buffer: Buffer;
  readonly engine: { readonly bytesWritten: number };
}
