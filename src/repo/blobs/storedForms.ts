/** Reads chunks as they are on disk, for a file that must be readable by itself. */
import type { Chunk } from '../history/transfer.js';
import type { ChunkStore } from './chunkStore.js';

/**
 * Yields each chunk once, after the bases of its delta. Leaves out a chunk that doesn't match its hash,
 * and all that depend on it. The store notes that damage.
 */
export async function* storedForms(
  store: ChunkStore,
  hashes: AsyncIterable<string>,
): AsyncGenerator<Chunk> {
  const isSound = new Map<string, boolean>();
  function* withBases(hash: string): Generator<Chunk> {
    if (isSound.has(hash)) return;
    isSound.set(hash, false);
    const stored = store.readStored(hash);
    if (stored === null) return;
    if (stored.form !== null) {
      for (const base of stored.form.bases) yield* withBases(base);
      const bytes = stored.form.bases.every((base) => isSound.get(base)) ? store.read(hash) : null;
      if (bytes === null) return;
      // The next version builds on this one, and would otherwise apply the whole chain again.
      store.rememberBase({ hash, bytes });
    }
    isSound.set(hash, true);
    yield { hash, bytes: stored.bytes, ...(stored.form !== null && { isForm: true }) };
  }
  for await (const hash of hashes) yield* withBases(hash);
}
