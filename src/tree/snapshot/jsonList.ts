/** Small JSON files beside the tree state, which most copies don't have. */
import { bufferOf, utf8 } from '../../core/bytes.js';
import type { Storage } from '../../core/ports.js';

/** A missing or damaged file reads as empty. */
export function readJsonList<T>(storage: Storage, path: string): readonly T[] {
  const bytes = storage.readSync(path);
  try {
    return bytes === null ? [] : (JSON.parse(bufferOf(bytes).toString()) as T[]);
  } catch {
    return [];
  }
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
