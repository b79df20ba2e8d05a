/** Deletes chunks from this copy. */
import { slicesOf } from '../../core/collections.js';
import { hasCode, nullOn } from '../../core/errors.js';
import type { Path } from '../../core/ports.js';
import { NO_PROGRESS, type ProgressPort } from '../../core/progress.js';
import { key } from '../index/tables.js';
import type { Replica } from '../replica.js';
import { freeAheadOfIndex } from '../blobs/freeing.js';
import {
  CHUNKS_FOLDER,
  findPackedChunk,
  isPack,
  readPackRange,
  readPackTable,
  type PackedChunk,
} from '../blobs/packs.js';
import { formOn } from '../blobs/versionEncoder.js';

/** About 4 MB, before compression. */
const CHUNKS_PER_PACK = 32;
/** For a disk that is nearly full. */
const CHUNKS_PER_SMALL_PACK = 2;

type IsChosen = (hash: string) => boolean;

/** Deletes these chunks wherever they are stored, and returns the freed bytes. Needs the writer lock. */
export function dropChunks(
  replica: Replica,
  hashes: ReadonlySet<string>,
  progress = NO_PROGRESS,
): Promise<number> {
  if (hashes.size === 0) return Promise.resolve(0);
  return dropChosenChunks(replica, (hash) => hashes.has(hash), progress);
}

/**
 * Deletes the chosen chunks and all duplicates, and returns the freed bytes. Needs the writer lock,
 * but no free space: whole files go first, and make room for the packs that are written again. A
 * chosen base goes last, once the deltas that need it are stored in another form.
 */
export async function dropChosenChunks(
  replica: Replica,
  isChosen: IsChosen,
  progress = NO_PROGRESS,
): Promise<number> {
  const { blobs, ports } = replica;
  // A kill may have kept a delta out of the index. It must not lose its base.
  await blobs.indexOrphans((hash) => !isChosen(hash));
  for (let freed = 0; ;) {
    const { dependents, neededBases } = findDependents(replica, isChosen);
    const mayGo = (hash: string): boolean => isChosen(hash) && !neededBases.has(hash);
    forgetDeltas(replica, mayGo);
    freed += await dropFromFiles(replica, await ports.storage.list(CHUNKS_FOLDER), mayGo, progress);
    await forgetLostChunks(replica, mayGo);
    blobs.forgetBases();
    if (dependents.length === 0) return Math.max(0, freed);
    const bytes = dependents.reduce((sum, { form }) => sum + form!.size, 0);
    const isTight = (ports.room?.read().largeBytes ?? Infinity) < bytes;
    // Otherwise the new forms would fill the disk before any pack of their bases could go.
    for (const file of isTight ? filesOf(replica, neededBases) : [])
      if (hashesIn(replica, file).length > CHUNKS_PER_SMALL_PACK)
        await splitPack(replica, file, mayGo);
    const perPack = isTight ? CHUNKS_PER_SMALL_PACK : CHUNKS_PER_PACK;
    freed -= await storeWithoutBases(replica, dependents, perPack, progress);
  }
}

/** Deletes from these files what other packs have, too. Returns the freed bytes. */
export function dropDuplicates(replica: Replica, files: readonly Path[]): Promise<number> {
  // The check of a duplicate must read the disk.
  replica.blobs.forgetBases();
  return dropFromFiles(replica, files, () => false, NO_PROGRESS);
}

/** The deltas that stay although a base of theirs is chosen, and the chosen chunks that they need. */
function findDependents(
  { blobs: { chains }, tables }: Replica,
  isChosen: IsChosen,
): { readonly dependents: readonly PackedChunk[]; readonly neededBases: ReadonlySet<string> } {
  const isAnyChosen = tables.suffixes(key.table('packed')).some(isChosen);
  const staying = isAnyChosen ? chains.allDeltas().filter(({ hash }) => !isChosen(hash)) : [];
  const dependents = staying.filter((delta) => chains.basesOf(delta).some(isChosen));
  const neededBases = new Set(
    dependents.flatMap((delta) => chains.basesOf(delta).filter(isChosen)),
  );
  // The loop also visits the bases that it adds.
  for (const hash of neededBases) {
    for (const base of chains.basesOf(findPackedChunk(tables, hash)))
      if (isChosen(base)) neededBases.add(base);
  }
  return { dependents, neededBases };
}

/** Comes before any base leaves the index, so that a kill leaves no row without its base. */
function forgetDeltas(replica: Replica, isChosen: IsChosen): void {
  const going = replica.blobs.chains.allDeltas().filter(({ hash }) => isChosen(hash));
  for (const { hash } of going) replica.tables.remove(key.packed(hash));
  if (going.length > 0) replica.indexCopy.noteOutdated();
}

/**
 * Stores deltas whole, or on another of them that had the same start. Returns the written bytes. On a
 * full disk it stores what fits, and throws `disk_full` only if that is nothing.
 */
async function storeWithoutBases(
  replica: Replica,
  deltas: readonly PackedChunk[],
  chunksPerPack: number,
  progress: ProgressPort,
): Promise<number> {
  const { blobs, ports, tables } = replica;
  const heirByStart = new Map<string, string>();
  const isWhole = (hash: string): boolean => blobs.deltasOf(hash) === 0;
  const starts = new Map(deltas.map(({ hash }) => [hash, blobs.chains.endsOf([hash])]));
  const storeSome = async (hashes: readonly string[]): Promise<number> => {
    const unreadable: string[] = [];
    const chunks = hashes.flatMap((hash) => {
      const bytes = blobs.read(hash);
      if (bytes === null) return (unreadable.push(hash), []);
      const heirs = starts.get(hash)!.flatMap((start) => heirByStart.get(start) ?? []);
      return formOn(blobs, { hash, bytes }, heirs.filter(isWhole));
    });
    const packed = await blobs.writePack(chunks);
    blobs.chains.replace(packed);
    // The reading has named them as damaged, so the next sync fetches them.
    for (const hash of unreadable) tables.remove(key.packed(hash));
    if (unreadable.length > 0) blobs.chains.forgetOrphans();
    await replica.flush(null);
    replica.indexCopy.noteOutdated();
    for (const hash of hashes.filter(isWhole))
      for (const start of starts.get(hash)!) heirByStart.set(start, hash);
    return (packed[0] && (await ports.storage.size(packed[0].file))) ?? 0;
  };
  let [written, done] = [0, 0];
  for (const some of firstOfEachChainFirst(starts).flatMap((all) => slicesOf(all, chunksPerPack))) {
    await progress.step('freeing', done, deltas.length);
    const bytes = await (done === 0 ? storeSome(some) : storeSome(some).catch(nullOn('disk_full')));
    if (bytes === null) break;
    [written, done] = [written + bytes, done + some.length];
  }
  return written;
}

/** Without this, several chains that began again at one start would each get a whole chunk. */
function firstOfEachChainFirst(
  starts: ReadonlyMap<string, readonly string[]>,
): readonly (readonly string[])[] {
  const [seen, firsts, others] = [new Set<string | undefined>(), [] as string[], [] as string[]];
  for (const [hash, [start]] of starts) {
    (seen.has(start) ? others : firsts).push(hash);
    seen.add(start);
  }
  return [firsts, others];
}

async function dropFromFiles(
  replica: Replica,
  files: readonly Path[],
  isChosen: IsChosen,
  progress: ProgressPort,
): Promise<number> {
  const { tables } = replica;
  const { storage } = replica.ports;
  const [whole, partly] = [[] as Path[], [] as Path[]];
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
    const isKnown = tables.dirty || hashes.some((hash) => isIndexedIn(replica, hash, file));
    if (isKnown) whole.push(file);
    else await storage.remove(file);
  }
  await dropWholeFiles(replica, whole);
  for (const [at, file] of partly.entries()) {
    await progress.step('freeing', at, partly.length);
    const rewritten = await rewritePack(replica, file, isChosen).catch(nullOn('disk_full'));
    freed += rewritten ?? (await splitPack(replica, file, isChosen));
  }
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

function filesOf({ tables }: Replica, hashes: Iterable<string>): ReadonlySet<Path> {
  return new Set([...hashes].flatMap((hash) => findPackedChunk(tables, hash)?.file ?? []));
}

/** Removes a pack only after its other chunks are in a new pack and in the index. */
async function rewritePack(replica: Replica, file: Path, isChosen: IsChosen): Promise<number> {
  const { storage } = replica.ports;
  const bytes = (await storage.size(file)) ?? 0;
  const written = await moveOut(replica, readPackTable(storage, file) ?? [], isChosen);
  await storage.remove(file);
  return bytes - written;
}

/** Like `rewritePack`, into small packs. It cuts each off the file's end, so it needs room for only one. */
async function splitPack(replica: Replica, file: Path, isChosen: IsChosen): Promise<number> {
  const { storage } = replica.ports;
  // A dry run shares the files of the real copy.
  const mayCut = storage.hasOtherName?.(file) !== true;
  let freed = (await storage.size(file)) ?? 0;
  const slices = slicesOf(readPackTable(storage, file) ?? [], CHUNKS_PER_SMALL_PACK);
  for (const last of slices.toReversed()) {
    freed -= await moveOut(replica, last, isChosen);
    if (mayCut) await storage.truncate(file, last[0]!.offset);
  }
  await storage.remove(file);
  return freed;
}

/** Takes these chunks of one pack out of the index, or puts them into a new pack. Returns its size. */
async function moveOut(
  replica: Replica,
  chunks: readonly PackedChunk[],
  isChosen: IsChosen,
): Promise<number> {
  const { blobs, tables } = replica;
  const { storage } = replica.ports;
  const kept = chunks.flatMap((chunk) => {
    const { hash, file, form } = chunk;
    const bytes =
      isChosen(hash) || isDuplicate(replica, hash, file) ? null : readPackRange(storage, chunk);
    return bytes === null ? [] : [{ hash, bytes, isForm: form !== undefined }];
  });
  const packed = await blobs.writePack(kept);
  blobs.chains.move(packed, chunks[0]?.file ?? '');
  for (const { hash } of packed) if (blobs.holds(hash)) replica.wanted.arrived(hash);
  for (const { hash } of chunks) if (isChosen(hash)) tables.remove(key.packed(hash));
  await replica.flush(null);
  replica.indexCopy.noteOutdated();
  return (packed[0] && (await storage.size(packed[0].file))) ?? 0;
}

/** A chosen chunk whose own file was lost earlier is no longer missed. */
async function forgetLostChunks(replica: Replica, isChosen: IsChosen): Promise<void> {
  const { tables } = replica;
  for (const hash of tables.suffixes(key.table('packed')))
    if (isChosen(hash) && findPackedChunk(tables, hash) === null) tables.remove(key.packed(hash));
  await replica.flush(null);
}
