/** Deletes chunks from this copy. */
import { NO_PROGRESS } from '../../core/progress.js';
import { key } from '../index/tables.js';
import type { Replica } from '../replica.js';
import {
  findPackedChunk,
  isPack,
  readPackRange,
  readPackTable,
  writePack,
} from '../blobs/packs.js';

/**
 * Deletes these chunks wherever they are stored. Needs the writer lock. A pack is removed only after
 * its other chunks are in a new pack and in the index, so a crash loses none of them.
 */
export async function dropChunks(
  replica: Replica,
  hashes: ReadonlySet<string>,
  progress = NO_PROGRESS,
): Promise<void> {
  if (hashes.size === 0) return;
  const { blobs, tables } = replica;
  const { storage } = replica.ports;
  // Otherwise the index would take the chunks outside of packs for lost.
  for (const hash of hashes)
    if (findPackedChunk(tables, hash) === null) tables.remove(key.packed(hash));
  await replica.flush(null);
  replica.indexCopy.noteOutdated();
  const files = await storage.list('blobs');
  for (const [at, file] of files.entries()) {
    await progress.step('freeing', at, files.length);
    if (!isPack(file)) {
      if (hashes.has(file.slice(file.lastIndexOf('/') + 1))) await storage.remove(file);
      continue;
    }
    const table = readPackTable(storage, file) ?? [];
    if (!table.some(({ hash }) => hashes.has(hash))) continue;
    const kept = table.flatMap((packed) => {
      const bytes = hashes.has(packed.hash) ? null : readPackRange(storage, packed);
      return bytes === null ? [] : [{ hash: packed.hash, bytes }];
    });
    if (kept.length > 0) blobs.note({ packed: await writePack(storage, kept) });
    for (const { hash } of table) if (hashes.has(hash)) tables.remove(key.packed(hash));
    await replica.flush(null);
    await storage.remove(file);
    replica.indexCopy.noteOutdated();
  }
}
