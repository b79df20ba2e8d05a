/**
 * Frees what nothing refers to: temporary files, the leftovers of kills, and the chunks of failed
 * commits and of purged files. `wn gc` and a purge both use it. It deletes before it writes, so it
 * works on a full disk.
 *
 * It holds the writer lock. Other processes store chunks without that lock, which is safe:
 *
 * - A strong commit, an attachment or a job pins its chunks (`blobs/pins.ts`).
 * - A transfer checks its new files under the lock, and follows a chunk to its new pack. Chunks that
 *   came before their commit are fetched again.
 */
import type { Path, Storage } from '../../core/ports.js';
import { DATA_FILES } from '../dataFiles.js';
import type { Replica } from '../replica.js';
import { dropChosenChunks } from './dropChunks.js';
import { usedChunks } from './usedChunks.js';

export interface SweepResult {
  readonly freedBytes: number;
  /** False if damage hides which chunks are in use, so that all chunks stay. */
  readonly hasSweptChunks: boolean;
}

/** Needs the writer lock. */
export async function sweep(replica: Replica): Promise<SweepResult> {
  const { storage } = replica.ports;
  const fileBytes = await sweepFiles(storage);
  if ((await storage.list('blobs')).length === 0)
    return { freedBytes: fileBytes, hasSweptChunks: true };
  const used = await usedChunks(replica);
  if (used === null) return { freedBytes: fileBytes, hasSweptChunks: false };
  const chunkBytes = await dropChosenChunks(replica, (hash) => !used.has(hash), replica.progress);
  // A kill may have kept a pack with used chunks out of the index.
  await replica.blobs.indexFiles();
  replica.wanted.forgetArrived();
  await replica.flush(null);
  return { freedBytes: fileBytes + chunkBytes, hasSweptChunks: true };
}

/** The part of the sweep that needs the writer lock, but no open repository. Returns the freed bytes. */
export async function sweepFiles(storage: Storage): Promise<number> {
  let freed = 0;
  for (const { patterns, leftover } of DATA_FILES) {
    for (const folder of leftover === undefined ? [] : patterns.map((each) => each.slice(0, -1))) {
      const files = await storage.list(folder);
      // A folder without files goes too, but not at the price of a new lock file.
      if (files.length === 0 && leftover?.lock !== undefined) continue;
      const unlock = leftover?.lock === undefined ? () => {} : await storage.lock(leftover.lock);
      if (unlock === null) continue;
      try {
        freed += await sizeOfFiles(storage, files);
        await storage.removeFolder?.(folder);
      } finally {
        unlock();
      }
    }
  }
  const temporary = (await storage.temporaryFiles?.()) ?? [];
  freed += await sizeOfFiles(storage, temporary);
  for (const file of temporary) await storage.remove(file);
  return freed;
}

export async function sizeOfFiles(storage: Storage, files: readonly Path[]): Promise<number> {
  let bytes = 0;
  for (const file of files) bytes += (await storage.size(file)) ?? 0;
  return bytes;
}
