/**
 * Compares and checks values of fields (`core/encoding/value.ts`). Two values are equal if their canonical
 * bytes are equal.
 */
import { toHex } from '../core/bytes.js';
import { memoize } from '../core/collections.js';
import { encodeCanonical } from '../core/encoding/canonical.js';
import { WnError } from '../core/errors.js';
import { REGISTER_BYTES_MAX } from '../core/limits.js';
import { asValue, type Value } from '../core/encoding/value.js';

export { asValue, type Value };

/** Equal values have equal keys. Keys sort in the order of canonical bytes (RFC 8949). */
export function valueKey(value: Value): string {
  const isWord = typeof value === 'string' && value.length <= WORD_CHARS_MAX;
  return isWord ? keyOfWord(value) : toHex(encodeCanonical(value));
}

/** Many files share a few labels. */
const [WORD_CHARS_MAX, WORDS_CACHED_MAX] = [12, 256];
const keyOfWord = memoize(WORDS_CACHED_MAX, (word: string) => toHex(encodeCanonical(word)));

export function sameValue(a: Value | undefined, b: Value | undefined): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  return valueKey(a) === valueKey(b);
}

/** The most UTF-8 bytes that one UTF-16 code unit can take. */
const UTF8_BYTES_MAX = 3;

function isShort(value: Value): boolean {
  if (typeof value === 'string') return value.length * UTF8_BYTES_MAX < REGISTER_BYTES_MAX / 2;
  return Number.isSafeInteger(value);
}

/** Limits the size of values that this program writes. Throws `invalid` or `too_large`. */
export function checkFieldValueSize(value: Value): void {
  if (isShort(value)) return;
  const { byteLength } = encodeCanonical(asValue(value));
  if (byteLength > REGISTER_BYTES_MAX) {
    const why = `a field value of ${byteLength} bytes, over ${REGISTER_BYTES_MAX}`;
    throw fieldTooLarge(why, 'write long content into the body of a file');
  }
}

export function fieldTooLarge(why: string, hint: string): WnError {
  return new WnError('too_large', `${why}; nothing was written`, { hint, ofPath: why });
}
