/** JSON from files and programs, which may be missing, torn or no JSON at all. */
import { fromUtf8 } from '../bytes.js';
import { tryOr } from '../errors.js';

/** Undefined for null, and for what isn't JSON. */
export function parseJson(given: string | Uint8Array | null): unknown {
  if (given === null) return undefined;
  const text = typeof given === 'string' ? given : fromUtf8(given);
  return tryOr(undefined, (): unknown => JSON.parse(text));
}
