/**
 * JSON with a checksum, for small files in which a flipped bit would be another valid value. The
 * CRC-32C follows the text as 32 spaces (0) and tabs (1), so earlier versions read the file as ever.
 */
import { utf8 } from '../bytes.js';
import { crc32c } from './crc32c.js';
import { parseJson } from './json.js';

const CHECKSUM_BYTES = 32;

export function encodeCheckedJson(value: object): Uint8Array {
  const text = utf8(`${JSON.stringify(value)}\n`);
  return Buffer.concat([text, utf8(checksumOf(text))]);
}

/** Null for a missing or damaged file. Takes a file without a checksum, as earlier versions write it. */
export function decodeCheckedJson(bytes: Uint8Array | null): unknown {
  if (bytes === null) return null;
  const text = Buffer.from(bytes).toString('utf8');
  const checksum = text.slice(-CHECKSUM_BYTES);
  const isChecked = /^[ \t]{32}$/.test(checksum);
  if (isChecked && checksum !== checksumOf(bytes.subarray(0, -CHECKSUM_BYTES))) return null;
  return parseJson(text) ?? null;
}

function checksumOf(bytes: Uint8Array): string {
  const bits = (crc32c(bytes) >>> 0).toString(2).padStart(CHECKSUM_BYTES, '0');
  return bits.replaceAll('0', ' ').replaceAll('1', '\t');
}
