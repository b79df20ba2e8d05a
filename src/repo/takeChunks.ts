/** Stores the chunks that a peer, a storage or a bundle has sent. */
import { utf8 } from '../core/bytes.js';
import type { WrittenChunks } from './blobs/chunkStore.js';
import { singleChunkPath } from './blobs/packs.js';
import { checkReceived, formsToStore, type CheckedChunk } from './blobs/transfer.js';
import { hasFormsMark, markForms } from './config/configFiles.js';
import type { Chunk } from './history/transfer.js';
import { key } from './index/tables.js';
import type { Replica } from './replica.js';

/** See `Replica.takeBlobs`. */
export async function takeChunks(replica: Replica, received: readonly Chunk[]): Promise<number> {
  const { blobs, wanted } = replica;
  let allRefused = 0;
  for (const { chunks, refused } of checkReceived(blobs, received)) {
    allRefused += refused;
    // Leaves out the chunks that an anchor has only tried, and has no use for.
    const kept = await wanted.divert(chunks.filter((chunk) => wanted.trials.note(chunk)));
    if (kept.length > 0) await storeChecked(replica, kept);
  }
  return allRefused;
}

/** Writes without the lock, so that a slow disk holds up no commit. */
async function storeChecked(replica: Replica, received: readonly CheckedChunk[]): Promise<void> {
  const { blobs, wanted, tables, arrivingBuilds } = replica;
  const { storage } = replica.ports;
  /** A repack would find no better form for these. */
  const encoded = new Set<string>();
  const chunks = received.map((chunk) => {
    const ofBuild = arrivingBuilds?.encode(chunk);
    if (ofBuild) encoded.add(chunk.hash);
    return ofBuild ?? chunk;
  });
  const forms = formsToStore(blobs, chunks);
  if (forms.some(({ isForm }) => isForm) && !hasFormsMark(storage))
    await replica.transact(() => markForms(storage));
  const first = await blobs.write(forms);
  await replica.transact(async () => {
    const note = (written: WrittenChunks): void => {
      const file = written.packed[0]?.file ?? (written.single && singleChunkPath(written.single));
      if (file === undefined || storage.readSync(file, 0, 0) === null) return;
      blobs.note(written);
      const raw = written.packed.flatMap(({ hash, form }) => (form ? [] : hash));
      const hasRaw = raw.concat(written.single ?? []).some((hash) => !encoded.has(hash));
      if (hasRaw) tables.put(key.unpacked(file), utf8(file));
      replica.hasTakenRawChunks ||= hasRaw;
    };
    note(first);
    // A sweep may have taken the new file meanwhile, or a base, or a chunk that was here.
    note(await blobs.write(formsToStore(blobs, chunks)));
    for (const { hash } of chunks) if (blobs.holds(hash)) wanted.arrived(hash);
    await replica.flush(null);
  });
}
