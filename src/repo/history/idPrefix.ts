/**
 * Abbreviated ids: any unique prefix of a printed id. Callers decide whether a word is an id or a
 * path.
 */
import { WnError } from '../../core/errors.js';
import { showId, type NodeId } from '../../core/model/ids.js';
import { ID_PREFIX_CHARS_MIN, ID_PREFIX_MATCHES_MAX } from '../../core/limits.js';
import type { CommitRef, History } from './history.js';
import { key } from '../index/tables.js';

const ALPHABET = '0123456789abcdefghjkmnpqrstvwxyz';
const BITS = 5;
/** Hex digits of a commit's id. A worknode's id has half as many. */
const ID_HEX_DIGITS = 64;

/** Checks that a word could be the beginning of a printed id and is long enough. */
export function isIdPrefix(word: string): boolean {
  return word.length >= ID_PREFIX_CHARS_MIN && [...word].every((char) => ALPHABET.includes(char));
}

/**
 * Finds a commit by the beginning of its id. Null if there is none. Throws `invalid` if several
 * match.
 */
export function commitByPrefix(history: History, word: string): CommitRef | null {
  const found = history
    .findByPrefix(hexOf(word), ID_PREFIX_MATCHES_MAX)
    .map((ref) => ({ ref, id: showId(history.record(ref)?.id ?? '') }))
    .filter(({ id }) => id.startsWith(word));
  return requireUnambiguousMatch(word, 'commits', found)?.ref ?? null;
}

/**
 * Finds a worknode, visible or not, by the beginning of its id. Null if there is none. Throws
 * `invalid` if several match.
 */
export function nodeByPrefix({ tables }: Pick<History, 'tables'>, word: string): NodeId | null {
  const found: { readonly node: NodeId; readonly id: string }[] = [];
  for (const [at] of tables.prefix(key.table('node') + keyPrefixOfId(word))) {
    const node = at.slice(2);
    const id = showId(node);
    if (id.startsWith(word)) found.push({ node, id });
    if (found.length >= ID_PREFIX_MATCHES_MAX) break;
  }
  return requireUnambiguousMatch(word, 'worknodes', found)?.node ?? null;
}

/** The whole bytes that the beginning of a printed id determines, in hex. */
export function keyPrefixOfId(word: string): string {
  const hex = hexOf(word);
  return hex.slice(0, hex.length - (hex.length % 2));
}

/** Converts characters of a printed id to complete hex digits. */
function hexOf(word: string): string {
  const bits = [...word].map((char) => ALPHABET.indexOf(char).toString(2).padStart(BITS, '0'));
  const digits = (bits.join('').match(/.{4}/g) ?? []).slice(0, ID_HEX_DIGITS);
  return digits.map((digit) => parseInt(digit, 2).toString(16)).join('');
}

/** Throws `invalid` if there are several, with some longer prefixes as a hint. */
export function requireUnambiguousMatch<T extends { readonly id: string }>(
  word: string,
  what: string,
  found: readonly T[],
): T | undefined {
  if (found.length <= 1) return found[0];
  const examples = found.slice(0, 3).map(({ id }) => id.slice(0, word.length + 4));
  throw new WnError('invalid', `${word} is the beginning of several ${what}`, {
    hint: `write more of it: ${examples.join(', ')}`,
  });
}
