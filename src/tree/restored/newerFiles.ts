/**
 * Handles the files of a restored folder that are newer than its `.wn`. They look like edits, but may
 * be versions that others have committed, and changed again since. Only a sync can show that. So the
 * files are remembered, and compared with the history when it grows.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FileStat, Storage } from '../../core/ports.js';
import { FormerPaths } from '../paths/formerPath.js';
import type { ScannedItem } from '../scan/scan.js';
import type { TreeEntry } from '../snapshot/entry.js';
import { statIfReadable } from '../write/onDisk.js';
import type { RestoredFolder } from './placeNote.js';
import { HeldVersions } from './heldVersions.js';
import { removeLeftOver } from './leftOvers.js';

const UNEXPLAINED = 'tree/unexplained.json';

type UnexplainedFile = readonly [path: string, hash: string, ctimeMs: number];

export async function noteUnexplainedFiles(
  storage: Storage,
  items: readonly ScannedItem[],
): Promise<void> {
  const files = items.map(({ path, hash, stat }): UnexplainedFile => [path, hash, stat.ctimeMs]);
  await writeJsonList(storage, UNEXPLAINED, files);
}

/** If true, a sync should pull before it commits. */
export function hasUnexplainedFiles(storage: Storage): boolean {
  return readJsonList(storage, UNEXPLAINED).length > 0;
}

/**
 * Lets `materialise.ts` replace the remembered files that hold a committed version. Forgets those that
 * the user has changed or committed. Call it under the lock.
 */
export async function explainNewerFiles(input: RestoredFolder): Promise<void> {
  const { replica, dir, state } = input;
  const { storage } = replica.ports;
  const noted = readJsonList<UnexplainedFile>(storage, UNEXPLAINED);
  if (noted.length === 0) return;
  const [versions, former] = [new HeldVersions(replica), new FormerPaths(replica)];
  const hasArrivals = replica.hasDirtyNodes();
  const put: TreeEntry[] = [];
  const leftOver: { path: string; stat: FileStat; from: string | null }[] = [];
  const left = noted.filter(([path, hash, ctimeMs]) => {
    const [stat, entry] = [statIfReadable(dir, path), state.entries.get(path)];
    if (stat?.ctimeMs !== ctimeMs || entry?.hash === hash) return false;
    if (!hasArrivals) return true;
    const wasHeld = (node: NodeId): boolean =>
      replica.index.isOutdated(node) && versions.has(node, { path, hash, stat });
    const node = (entry ? [entry.node] : former.at(path)).find(wasHeld);
    if (node === undefined) return true;
    if (entry !== undefined) put.push({ ...entry, hash, stamp: null });
    else leftOver.push({ path, stat, from: state.pathOf(node) });
    return false;
  });
  // A file that has moved is missing at its recorded path, which would count as a delete.
  const removed = leftOver.flatMap(({ from }) =>
    from !== null && statIfReadable(dir, from) === null ? from : [],
  );
  if (put.length + removed.length > 0) await state.store(replica, put, removed);
  for (const file of leftOver) removeLeftOver(input, file);
  await writeJsonList(storage, UNEXPLAINED, left);
  const count = put.length + leftOver.length;
  if (count > 0)
    replica.ports.onRepair?.(
      `this folder was copied or restored; wn has found ${count} of its files in the history, and brings them up to date`,
    );
}
