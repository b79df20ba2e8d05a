/** Small files of a repository with a JSON list, which most copies don't have. */
import { utf8 } from '../bytes.js';
import { parseJson } from './json.js';
import type { Storage } from '../ports.js';

/** A missing or damaged file reads as empty. */
export function readJsonList<T>(storage: Storage, path: string): readonly T[] {
  return (parseJson(storage.readSync(path)) ?? []) as T[];
}

/** Durable. Writes only a list that has changed, and removes the file of an empty one. */
export async function writeJsonList<T>(
  storage: Storage,
  path: string,
  list: readonly T[],
): Promise<void> {
  const text = JSON.stringify(list);
  if (text === JSON.stringify(readJsonList(storage, path))) return;
  await (list.length === 0 ? storage.remove(path) : storage.replace(path, utf8(text)));
}
