/** Which files and rows a starting point may have. The others describe one copy, not the workspace. */
import type { Path, Storage } from '../../core/ports.js';
import { key, type Key } from './tables.js';
import { LOGS_FOLDER, parseSegmentPath } from '../log/segment.js';

/** In this order, because a voter may be appending, and each file must have all that those before need. */
export const LEDGER_FILES: readonly Path[] = [
  'strong/erased',
  'strong/state',
  'strong/places',
  'strong/hashes',
  'strong/outcomes',
  'strong/log',
];
export const PURGES_FOLDER: Path = 'purges';
const PURGE_FILE = /^purges\/(orders|logs|chunks|[0-9a-f]{64})$/;

/** Present while a starting point is being loaded. */
export const LOADING_MARK: Path = 'index/loading';
/** The starting point that this copy keeps for runners that call. */
export const KEPT_STARTING_POINT: Path = 'index/starting-point';

export function isSharedFile(path: Path): boolean {
  return parseSegmentPath(path) !== null || LEDGER_FILES.includes(path) || PURGE_FILE.test(path);
}

/** Returns a test for keys of the index. */
export function sharedRowTest(): (at: Key) => boolean {
  const tables = ['dirty', 'omitted', 'packed', 'formerText'] as const;
  const notes = ['version', 'resumable', 'generation', 'renewed', 'work', 'copiedWork', 'leases'];
  const own = [
    ...tables.map(key.table),
    ...notes.map(key.meta),
    key.meta('treeRecord'),
    key.untilReboot(''),
    key.unpacked(''),
    key.meta('repacked'),
  ];
  return (at) => !own.some((prefix) => at.startsWith(prefix));
}

/** Empties a repository in which the loading of a starting point failed, or was killed. */
export async function removeHalfLoadedFiles(storage: Storage): Promise<void> {
  if ((await storage.size(LOADING_MARK)) === null) return;
  for (const folder of [LOGS_FOLDER, 'strong', PURGES_FOLDER])
    for (const file of await storage.list(folder)) await storage.remove(file);
  await storage.remove(LOADING_MARK);
}
