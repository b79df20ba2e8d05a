/** Keeps the index true while a sweep removes files of chunks beside other processes. */
import type { Storage } from '../../core/ports.js';
import { key, type Tables } from '../index/tables.js';
import type { ChunkStore } from './chunkStore.js';
import { CHUNKS_FOLDER, indexedChunkFiles, indexedChunksIn } from './packs.js';

/** While this file exists, the index may name files that a sweep has removed. */
const FREEING_MARK = 'index/freeing';

/** For a disk that is too full for a write to the index. `work` removes files, then flushes. */
export async function freeAheadOfIndex(storage: Storage, work: () => Promise<void>): Promise<void> {
  // A lock file is empty, and so needs no space.
  (await storage.lock(FREEING_MARK))?.();
  await work();
  await storage.remove(FREEING_MARK);
}

export function wasFreeingInterrupted(storage: Storage): boolean {
  return storage.readSync(FREEING_MARK, 0, 0) !== null;
}

/** Takes the missing files out of the index, or a commit would rely on them. Needs the writer lock. */
export async function finishFreeing(
  storage: Storage,
  tables: Tables,
  chunks: ChunkStore,
): Promise<void> {
  const gone = new Set(indexedChunkFiles(tables));
  for (const file of await storage.list(CHUNKS_FOLDER)) gone.delete(file);
  for (const { hash } of indexedChunksIn(tables, gone)) tables.remove(key.packed(hash));
  // A repack may have written the files that replace them.
  await chunks.indexFiles();
  chunks.chains.forgetOrphans();
  tables.flush();
  await storage.remove(FREEING_MARK);
}
