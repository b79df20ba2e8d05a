/**
 * A release stores its paths as keys, in which each name is hashed, because no purge can erase a name
 * from the move of a tag. A key has the slashes of its path, so keys nest as their paths do.
 */
import { utf8 } from '../../core/bytes.js';
import { RecentCache } from '../../core/collections.js';
import { hashHex } from '../../core/model/crypto.js';
import type { View } from '../view.js';

export const PATH_KEY = /^(?:[0-9a-f]{32}(?:\/[0-9a-f]{32})*)?$/;

/** Spares hashing all names of a large folder for each look at a release. */
const foundPaths = new RecentCache<string, string>(256);

export function keyOfPath(path: string): string {
  return path.replace(/[^/]+/g, (name) => hashHex('wn/part/1', utf8(name)).slice(0, 32));
}

/** May be null if none of the views has anything at that path. */
export function pathOfKey(key: string, views: readonly View[]): string | null {
  const known = key === '' ? '' : foundPaths.get(key);
  if (known !== undefined) return known;
  const folder = pathOfKey(key.replace(/\/?[^/]+$/, ''), views);
  for (const view of folder === null ? [] : views) {
    const path = view.children(folder!)?.find((entry) => keyOfPath(entry.path) === key)?.path;
    if (path === undefined) continue;
    foundPaths.set(key, path);
    return path;
  }
  return null;
}
