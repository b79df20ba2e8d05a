/**
 * Pages of a list: `{items, total, next}`. A cursor holds the sort key of the page's last item. So
 * items that are added or removed between two calls don't shift the next page.
 */
import { parseJson } from '../../core/encoding/json.js';
import { WnError } from '../../core/errors.js';

export interface Page<T> {
  readonly items: readonly T[];
  /** The length of the whole list. */
  readonly total: number;
  /** The cursor for `--after`. Null on the last page. */
  readonly next: string | null;
}

export interface PageOptions {
  /** 0 for no limit. */
  readonly limit: number;
  readonly after: string | undefined;
}

/** Encodes a sort key, any JSON value, as a cursor. */
export function encodeCursor(key: unknown): string {
  return Buffer.from(JSON.stringify(key)).toString('base64url');
}

/** Throws `usage` if the text isn't a cursor of this list. */
export function decodeCursor<Key>(cursor: string, isKey: (value: unknown) => value is Key): Key {
  const value = parseJson(Buffer.from(cursor, 'base64url'));
  if (value !== undefined && isKey(value)) return value;
  throw new WnError('usage', `not a cursor of this list: ${cursor}`, {
    hint: 'use next from the last answer, with the same sorting',
  });
}

/** Takes a page of a list that is already sorted by `compare`. */
export function pageOf<T, Key>(
  sorted: readonly T[],
  keyOf: (item: T) => Key,
  compare: (a: Key, b: Key) => number,
  isKey: (value: unknown) => value is Key,
  { limit, after }: PageOptions,
): Page<T> {
  const last = after === undefined ? undefined : decodeCursor(after, isKey);
  const found = last === undefined ? 0 : sorted.findIndex((item) => compare(keyOf(item), last) > 0);
  const start = found < 0 ? sorted.length : found;
  const end = limit === 0 ? sorted.length : Math.min(sorted.length, start + limit);
  const newest = sorted[end - 1];
  const more = end < sorted.length && newest !== undefined;
  return {
    items: sorted.slice(start, end),
    total: sorted.length,
    next: more ? encodeCursor(keyOf(newest)) : null,
  };
}

/** The key by which a list is sorted. Earlier strings take precedence. */
export type SortKey = readonly string[];

/** Sorts the items by their keys, and takes a page. */
export function sortedPage<T>(
  items: readonly T[],
  keyOf: (item: T) => SortKey,
  options: PageOptions,
  compare = compareKeys,
): Page<T> {
  const sorted = items.toSorted((a, b) => compare(keyOf(a), keyOf(b)));
  return pageOf(sorted, keyOf, compare, isSortKey, options);
}

export function descending(a: SortKey, b: SortKey): number {
  return compareKeys(b, a);
}

export function compareKeys(a: SortKey, b: SortKey): number {
  const at = a.findIndex((part, index) => part !== b[index]);
  if (at < 0) return 0;
  return (a[at] ?? '') < (b[at] ?? '') ? -1 : 1;
}

export function isSortKey(value: unknown): value is SortKey {
  return Array.isArray(value) && value.every((part) => typeof part === 'string');
}
