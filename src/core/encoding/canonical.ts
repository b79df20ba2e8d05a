/**
 * The canonical encoding that is hashed and signed: CBOR in core deterministic form (RFC 8949
 * §4.2.1). This file has its value type, its size limit and readers for decoded structures.
 * `cbor.ts` rejects every encoding that isn't canonical.
 */
import { uintAt } from '../bytes.js';
import { readCanonical } from './cbor.js';
import { assert, WnError } from '../errors.js';
import { CBOR_BYTES_MAX } from '../limits.js';

/** Values that canonical bytes can hold. Integers beyond 2^53 are bigint. Map keys are text. */
export type Canonical =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly Canonical[]
  | ReadonlyMap<string, Canonical>;

export { writeCanonical as encodeCanonical } from './cborWriter.js';

/**
 * Decodes exactly one canonical value of at most `bytesMax` bytes. Throws `invalid` for anything
 * else.
 */
export function decodeCanonical(
  bytes: Uint8Array,
  bytesMax: number = CBOR_BYTES_MAX,
  views = false,
): Canonical {
  if (bytes.byteLength <= bytesMax) return readCanonical(bytes, views);
  throw new WnError('invalid', `encoding of ${bytes.byteLength} bytes, over ${bytesMax}`);
}

/** Like `decodeCanonical`, but byte strings are views of `bytes` and keep it in memory. */
export function decodeCanonicalNoCopy(
  bytes: Uint8Array,
  bytesMax: number = CBOR_BYTES_MAX,
): Canonical {
  return decodeCanonical(bytes, bytesMax, true);
}

// Readers for decoded structures. Each throws `invalid` with a message that names the expected
// type.

export function asArray(
  value: Canonical | undefined,
  what: string,
  length?: number,
): readonly Canonical[] {
  if (!Array.isArray(value)) throw new WnError('invalid', `${what} is not a list`);
  const list = value as readonly Canonical[];
  if (length !== undefined && list.length !== length) {
    throw new WnError('invalid', `${what} has ${list.length} parts, not ${length}`);
  }
  return list;
}

export function asUint(value: Canonical | undefined, what: string): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) {
    throw new WnError('invalid', `${what} is not a count`);
  }
  return value;
}

/** An unsigned integer of at most 64 bits. */
export function asUint64(value: Canonical | undefined, what: string): bigint {
  const wide = typeof value === 'number' && Number.isSafeInteger(value) ? BigInt(value) : value;
  if (typeof wide !== 'bigint' || wide < 0n || wide > 0xffff_ffff_ffff_ffffn) {
    throw new WnError('invalid', `${what} is not a 64-bit count`);
  }
  return wide;
}

export function asText(value: Canonical | undefined, what: string): string {
  if (typeof value !== 'string') throw new WnError('invalid', `${what} is not text`);
  return value;
}

export function asBytes(value: Canonical | undefined, what: string, length?: number): Uint8Array {
  if (!(value instanceof Uint8Array)) throw new WnError('invalid', `${what} is not bytes`);
  if (length !== undefined && value.byteLength !== length) {
    throw new WnError('invalid', `${what} has ${value.byteLength} bytes, not ${length}`);
  }
  return value;
}

const SAFE_MAX = BigInt(Number.MAX_SAFE_INTEGER);

/** Encodes safe integers as numbers and larger ones as bigint. */
export function fromUint64(value: bigint): Canonical {
  assert(value >= 0n, () => `an unsigned integer can’t be ${value}`);
  return value <= SAFE_MAX ? Number(value) : value;
}

/**
 * Throws `invalid` for more than `most` items, before a decoder allocates an object for each: one
 * byte is enough for an empty string. Reads only their heads; the decoder checks the rest.
 */
export function checkCborItemCount(bytes: Uint8Array, most: number): void {
  let at = 0;
  for (let items = 0; at < bytes.byteLength; items++) {
    if (items >= most) throw new WnError('invalid', 'a message of too many items');
    const first = bytes[at] ?? 0;
    const [major, info] = [first >> 5, first & 31];
    const width = info >= 24 && info < 28 ? 1 << (info - 24) : 0;
    const value = width === 0 ? info : uintAt(bytes, at + 1, width);
    at += 1 + width + (major === 2 || major === 3 ? value : 0);
  }
}
