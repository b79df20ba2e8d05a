/**
 * zlib's CRC-32. Loading `node:zlib` also loads all of Node's streams, which takes a twentieth of
 * `wn status`. The function below it isn't a public part of Node.js. So it is used only if it exists,
 * and gives the right answer.
 */
import * as zlib from 'node:zlib';
import { tryOr } from '../../core/errors.js';
import { internalBinding } from '../system/internalBinding.js';

type Crc32 = (data: Uint8Array | string, ofBytesBefore: number) => number;

/** The standard's check value, which is the CRC-32 of `123456789`. */
const CHECK_VALUE = 0xcbf43926;

let fastest: Crc32 | undefined;

export function crc32(data: Uint8Array | string, ofBytesBefore = 0): number {
  fastest ??= tryOr(null, internalCrc32) ?? zlib.crc32;
  return fastest(data, ofBytesBefore);
}

function internalCrc32(): Crc32 | null {
  const found = internalBinding<{ readonly crc32: Crc32 }>('zlib')?.crc32;
  return found?.(Buffer.from('56789'), found('1234', 0)) === CHECK_VALUE ? found : null;
}
