/**
 * Byte helpers and the two spellings of bytes. Inside the program they are lower-case hex, whose
 * string order is byte order. People see base32 in Crockford's alphabet, which has no look-alikes.
 */
import { memoize } from './collections.js';
import { WnError } from './errors.js';

/** The same bytes, not a copy. */
export function bufferOf({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

/** The same bytes as a plain Uint8Array, whose `slice` copies, unlike a Buffer's. */
export function plainBytes({ buffer, byteOffset, byteLength }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** V8 keeps short arrays inside its heap, and asking for their `buffer` makes it move them out. */
const shortRoom = Buffer.allocUnsafeSlow(256);

export function toHex(bytes: Uint8Array): string {
  return bytes.toHex();
}

/** Decodes UTF-8 that this program wrote, without checking it. */
export function fromUtf8(bytes: Uint8Array): string {
  if (bytes.length > shortRoom.length) return bufferOf(bytes).toString('utf8');
  shortRoom.set(bytes);
  return shortRoom.toString('utf8', 0, bytes.length);
}

/** Decodes hex that this program wrote, without checking it. */
export function fromHex(hex: string): Uint8Array {
  return Buffer.from(hex, 'hex');
}

/** Like `fromHex`, into `bytes` from `start` on. For short texts, this loop is several times as fast. */
export function writeHex(hex: string, bytes: Uint8Array, start = 0): Uint8Array {
  for (let digit = 0, at = start; digit < hex.length; digit += 2, at++) {
    const high = hex.charCodeAt(digit);
    const low = hex.charCodeAt(digit + 1);
    // Letters have bit 6 set, and 'a' ends in 1.
    bytes[at] = (((high & 15) + 9 * (high >> 6)) << 4) | ((low & 15) + 9 * (low >> 6));
  }
  return bytes;
}

/** The same as `toHex(utf8(text))`, without a buffer of its own for a short text. */
export function utf8Hex(text: string): string {
  if (3 * text.length > shortRoom.length) return toHex(utf8(text));
  return shortRoom.toString('hex', 0, shortRoom.write(text));
}

/** With more, the ids of a large change would stay long enough to reach V8's old generation. */
const IDS_CACHED_MAX = 512;

/**
 * Decodes an id that is used repeatedly (a device, worknode or capability) and caches the result.
 * Callers must not write to the returned bytes. Without the cache, hex decoding is the most
 * expensive small step of a commit.
 */
export const cachedFromHex = memoize(IDS_CACHED_MAX, fromHex);

let idsInHex = new Map<number, { readonly bytes: Uint8Array; readonly hex: string }>();

/**
 * Encodes an id that is used repeatedly, of at least 3 bytes. Returns the same cached string each
 * time.
 */
export function cachedToHex(bytes: Uint8Array): string {
  const head = uintAt(bytes, 0, 3);
  const known = idsInHex.get(head);
  if (known !== undefined && equalBytes(known.bytes, bytes)) return known.hex;
  const hex = toHex(bytes);
  if (idsInHex.size >= IDS_CACHED_MAX) idsInHex = new Map();
  // A Buffer's `slice` is a view, whose memory the caller may use again.
  idsInHex.set(head, { bytes: new Uint8Array(bytes), hex });
  return hex;
}

/**
 * Reads a big-endian number of `width` bytes, rounded beyond 2^53. Buffer's own readers return a
 * float internally, which makes V8 change the layout of each object that stores the result.
 */
export function uintAt(bytes: Uint8Array, start: number, width: number): number {
  let value = 0;
  for (let at = start; at < start + width; at++) value = value * 256 + (bytes[at] ?? 0);
  return value;
}

const wide = new DataView(new ArrayBuffer(8));
const wideBytes = new Uint8Array(wide.buffer);

/** Writes a big-endian 8-byte number five times as fast as Buffer does. */
export function writeUint64(bytes: Uint8Array, start: number, value: bigint): void {
  wide.setBigUint64(0, value);
  for (let index = 0; index < 8; index++) bytes[start + index] = wideBytes[index] ?? 0;
}

export function utf8(text: string): Uint8Array {
  return Buffer.from(text, 'utf8');
}

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  return Buffer.concat(parts);
}

/** Up to this length, a loop is faster than a call into Node.js. */
const ID_BYTES_MAX = 32;

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  if (a.length > ID_BYTES_MAX) return Buffer.compare(a, b) === 0;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}

export function startsWithBytes(bytes: Uint8Array, start: Uint8Array): boolean {
  return equalBytes(bytes.subarray(0, start.byteLength), start);
}

const ALPHABET = '0123456789abcdefghjkmnpqrstvwxyz';
const CODES = Buffer.from(ALPHABET, 'latin1');
const ZERO = 0x30;
const LETTER_A = 0x61;
const VALUES = new Map([...ALPHABET].map((char, value) => [char, value]));

/** Base32, most significant bit first, the last character padded with zero bits. */
export function toBase32(bytes: Uint8Array): string {
  return hexToBase32(toHex(bytes));
}

/** Hex digits of a 32-byte id. */
const ID_DIGITS = 64;
const idRoom = Buffer.allocUnsafeSlow(ID_DIGITS);

/** Encodes hex digits as base32. Ids are kept in hex, and each commit's id is printed. */
export function hexToBase32(hex: string): string {
  // A buffer is faster here: V8 would have to flatten a string that is built from characters.
  const text = hex.length <= ID_DIGITS ? idRoom : Buffer.allocUnsafe(hex.length);
  let length = 0;
  let bits = 0;
  let value = 0;
  for (let at = 0; at < hex.length; at++) {
    const code = hex.charCodeAt(at);
    value = ((value << 4) | (code < LETTER_A ? code - ZERO : code - LETTER_A + 10)) & 0xff;
    bits += 4;
    if (bits >= 5) {
      bits -= 5;
      text[length++] = CODES[(value >>> bits) & 31] ?? 0;
    }
  }
  if (bits > 0) text[length++] = CODES[(value << (5 - bits)) & 31] ?? 0;
  return text.toString('latin1', 0, length);
}

/**
 * Decodes base32. Throws `invalid` for a foreign character, an impossible length, or padding bits
 * that aren't zero.
 */
export function fromBase32(text: string): Uint8Array {
  const bytes = new Uint8Array(Math.floor((text.length * 5) / 8));
  let bits = 0;
  let value = 0;
  let at = 0;
  for (const char of text) {
    const digit = VALUES.get(char);
    if (digit === undefined) throw new WnError('invalid', `not a base32 id: '${char}' in it`);
    value = ((value << 5) | digit) & 0xfff;
    bits += 5;
    if (bits >= 8) {
      bits -= 8;
      bytes[at++] = (value >>> bits) & 0xff;
    }
  }
  const unused = value & ((1 << bits) - 1);
  if (bits >= 5 || unused !== 0) throw new WnError('invalid', 'not a base32 id: cut short');
  return bytes;
}
