/** Compresses without the thread pool. */
import { deflateRawSync } from 'node:zlib';
import type { Deflate } from '../../../src/core/ports.js';
import { nodeDeflate as real } from '../../../src/node/deflate.js';

export const nodeDeflate: Deflate = {
  ...real,
  deflateRaw: async (bytes) => new Uint8Array(deflateRawSync(bytes)),
};
