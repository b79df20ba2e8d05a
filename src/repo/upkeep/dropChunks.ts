/** Deletes chunks from this copy. */
import { hasCode } from '../../core/errors.js';
import type { Path } from '../../core/ports.js';
import { NO_PROGRESS } from '../../core/progress.js';
import { key } from '../index/tables.js';
import type { Replica } from '../replica.js';
import { freeAheadOfIndex } from '../blobs/freeing.js';
import {
  findPackedChunk,
  isPack,
  readPackRange,
  readPackTable,
  writePack,
} from '../blobs/packs.js';

/** Deletes these chunks wherever they are stored. Needs the writer lock. */
export async function dropChunks(
  replica: Replica,
  hashes: ReadonlySet<string>,
  progress = NO_PROGRESS,
): Promise<void> {
  if (hashes.size > 0) await dropChosenChunks(replica, (hash) => hashes.has(hash), progress);
}

/**
 * Deletes the chosen chunks and all duplicates, and returns the freed bytes. Needs the writer lock,
 * but no free space: whole files go first, and make room for the packs that are written again.
 */
export async function dropChosenChunks(
  replica: Replica,
  isChosen: (hash: string) => boolean,
  progress = NO_PROGRESS,
): Promise<number> {
  const { storage } = replica.ports;
  const [files, whole, partly] = [await storage.list('blobs'), [] as Path[], [] as Path[]];
  let freed = 0;
  for (const [at, file] of files.entries()) {
    await progress.step('freeing', at, files.length);
    const hashes = hashesIn(replica, file);
    const chosen = hashes.filter((hash) => isChosen(hash) || isDuplicate(replica, hash, file));
    if (chosen.length === 0) continue;
    if (chosen.length < hashes.length) {
      partly.push(file);
      continue;
    }
    freed += (await storage.size(file)) ?? 0;
    // The index doesn't know the files of a failed commit, so they need no write to it.
    if (hashes.some((hash) => isIndexedIn(replica, hash, file))) whole.push(file);
    else await storage.remove(file);
  }
  await dropWholeFiles(replica, whole);
  for (const [at, file] of partly.entries()) {
    await progress.step('freeing', at, partly.length);
    freed += await rewritePack(replica, file, isChosen);
  }
  await forgetLostChunks(replica, isChosen);
  return freed;
}

/** None for a pack with a damaged table, and for a file that isn't `wn`'s. */
function hashesIn({ ports }: Replica, file: Path): readonly string[] {
  if (isPack(file)) return (readPackTable(ports.storage, file) ?? []).map(({ hash }) => hash);
  return /\/([0-9a-f]{64})$/.exec(file)?.slice(1) ?? [];
}

/** True if another pack has the chunk intact, as when a file was committed after a failed attempt. */
function isDuplicate({ tables, blobs }: Replica, hash: string, file: Path): boolean {
  return (findPackedChunk(tables, hash)?.file ?? file) !== file && blobs.read(hash) !== null;
}

function isIndexedIn({ tables }: Replica, hash: string, file: Path): boolean {
  if (isPack(file)) return findPackedChunk(tables, hash)?.file === file;
  return tables.has(key.packed(hash)) && findPackedChunk(tables, hash) === null;
}

/** The index goes first, or a later commit would rely on a chunk that is gone. */
async function dropWholeFiles(replica: Replica, files: readonly Path[]): Promise<void> {
  if (files.length === 0) return;
  const { tables, indexCopy } = replica;
  const { storage } = replica.ports;
  for (const file of files)
    for (const hash of hashesIn(replica, file))
      if (isIndexedIn(replica, hash, file)) tables.remove(key.packed(hash));
  const removeFiles = async (): Promise<void> => {
    for (const file of files) await storage.remove(file);
  };
  try {
    await replica.flush(null);
  } catch (error) {
    if (!hasCode(error, 'disk_full')) throw error;
    await freeAheadOfIndex(storage, async () => {
      await removeFiles();
      await replica.flush(null);
    });
  }
  await removeFiles();
  indexCopy.noteOutdated();
}

/** Removes a pack only after its other chunks are in a new pack and in the index. */
async function rewritePack(
  replica: Replica,
  file: Path,
  isChosen: (hash: string) => boolean,
): Promise<number> {
  const { blobs, tables } = replica;
  const { storage } = replica.ports;
  const table = readPackTable(storage, file) ?? [];
  const needed = table.filter(({ hash }) => !isChosen(hash) && !isDuplicate(replica, hash, file));
  const kept = needed.flatMap((packed) => {
    const bytes = readPackRange(storage, packed);
    return bytes === null ? [] : [{ hash: packed.hash, bytes }];
  });
  const packed = kept.length === 0 ? [] : await writePack(storage, kept);
  const sizeOf = async (path?: Path): Promise<number> => (path && (await storage.size(path))) || 0;
  const freed = (await sizeOf(file)) - (await sizeOf(packed[0]?.file));
  blobs.note({ packed });
  for (const { hash } of packed) replica.wanted.arrived(hash);
  for (const { hash } of table) if (isChosen(hash)) tables.remove(key.packed(hash));
  await replica.flush(null);
  await storage.remove(file);
  replica.indexCopy.noteOutdated();
  return freed;
}

/** A chosen chunk whose own file was lost earlier is no longer missed. */
async function forgetLostChunks(
  replica: Replica,
  isChosen: (hash: string) => boolean,
): Promise<void> {
  const { tables } = replica;
  for (const hash of tables.suffixes(key.table('packed')))
    if (isChosen(hash) && findPackedChunk(tables, hash) === null) tables.remove(key.packed(hash));
  await replica.flush(null);
}
