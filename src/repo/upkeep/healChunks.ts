/**
 * Heals chunks. A damaged chunk leaves the store and is wanted again, so every kind of remote
 * supplies it like one that has never arrived.
 */
import { isDamagedDataError, orNull, unlessBadSector } from '../../core/errors.js';
import { hashHex, hashOfPieces } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import type { Path, Storage, WorkDir } from '../../core/ports.js';
import type { BlobRef } from '../blobs/blobs.js';
import {
  CHUNKS_FOLDER,
  indexedChunksIn,
  isPack,
  readPackTable,
  type PackedChunk,
} from '../blobs/packs.js';
import { chunkHashesOfBlobs, currentBlobRefs, WANTED_CHUNK } from '../blobs/wanted.js';
import type { Chunk } from '../history/transfer.js';
import { key } from '../index/tables.js';
import { OmittedFolders } from '../omittedFolders.js';
import type { Replica } from '../replica.js';
import { allBlobWrites } from './largeFiles.js';
import { SET_ASIDE_FOLDER } from '../damage/record.js';

const CHUNK_FILE = /^blobs\/\w+\/\w+(?:\.pack)?$/;

type ChunkSource = Pick<Replica, 'blobs' | 'tables' | 'ports'>;

/**
 * Reads a pack or a single chunk. `badOffset` is null if the file is intact. A form counts as intact
 * if it matches its checksum. With `decodes`, it must also make its chunk, which reads its bases.
 */
export function checkChunkFile(
  replica: ChunkSource,
  file: Path,
  decodes = false,
): { readonly badOffset: number | null; readonly bytes: number } {
  const { storage } = replica.ports;
  const content = unlessBadSector(() => storage.readSync(file));
  const table = content && tableOf(storage, file, content);
  if (content === null || table === null) return { badOffset: 0, bytes: 0 };
  const bad = table.find((packed) => intactChunk(replica, content, packed, decodes) === null);
  return { badOffset: bad?.offset ?? null, bytes: content.byteLength };
}

function tableOf(storage: Storage, file: Path, content: Uint8Array): readonly PackedChunk[] | null {
  if (isPack(file)) return readPackTable(storage, file);
  const hash = file.slice(file.lastIndexOf('/') + 1);
  return [{ hash, file, offset: 0, length: content.byteLength }];
}

function intactChunk(
  { blobs }: ChunkSource,
  content: Uint8Array,
  { hash, offset, length, form: listed }: PackedChunk,
  decodes: boolean,
): Chunk | null {
  const bytes = content.subarray(offset, offset + length);
  const isChunk = (plain: Uint8Array | null): boolean =>
    plain !== null && hashHex('wn/blob/1', plain) === hash;
  if (listed === undefined) return isChunk(bytes) ? { hash, bytes } : null;
  const form = blobs.forms.parse(bytes);
  if (form === null) return null;
  const bases = decodes ? form.bases.flatMap((base) => blobs.read(base) ?? []) : null;
  // The fault of a base isn't the fault of this form.
  const isFalse = bases?.length === form.bases.length && !isChunk(blobs.forms.decode(form, bases));
  return isFalse ? null : { hash, bytes, isForm: true };
}

/**
 * Sets the damaged ones of these files aside, and wants their lost chunks. `CHUNKS_FOLDER` as a suspect
 * makes it look for chunks that no file holds. Needs the writer lock.
 */
export async function examineChunks(replica: Replica, suspects: ReadonlySet<Path>): Promise<void> {
  const { blobs, tables, knownDamage, indexCopy } = replica;
  blobs.forgetBases();
  const damaged = [...suspects].filter(
    (file) => CHUNK_FILE.test(file) && checkChunkFile(replica, file, true).badOffset !== null,
  );
  if (damaged.length === 0 && !suspects.has(CHUNKS_FOLDER)) return;
  // An interrupted examination may have moved intact chunks to a new pack.
  await blobs.indexFiles();
  const indexed = indexedChunksIn(tables, new Set(damaged));
  const dropped = new Set<string>();
  for (const file of damaged) {
    const own = indexed.filter((each) => each.file === file);
    for (const hash of await setAside(replica, file, own)) dropped.add(hash);
  }
  // The files of these deltas stay, because a peer may have only the base.
  for (const hash of blobs.chains.forgetOrphans()) dropped.add(hash);
  await blobs.indexOrphans();
  blobs.forgetDamaged();
  const lost = await wantLostChunks(replica, dropped);
  await replica.flush(null);
  indexCopy.noteOutdated();
  await knownDamage.update({ chunks: { ...knownDamage.state.chunks, ...lost } });
  if (dropped.size > 0 && Object.keys(lost).length === 0) await knownDamage.noteHealed('a pack');
}

/**
 * Keeps the intact chunks of a file, and returns the hashes of the others. The index finds a pack's
 * chunks even if the pack's own table is damaged. If the process is killed before the index is
 * written, the index names a missing file, which the next reader takes for a suspect again.
 */
async function setAside(
  replica: Replica,
  file: Path,
  indexed: readonly PackedChunk[],
): Promise<readonly string[]> {
  const { blobs, tables } = replica;
  const { storage } = replica.ports;
  const content = unlessBadSector(() => storage.readSync(file));
  const listed = (content && tableOf(storage, file, content)) ?? indexed;
  const good = listed.flatMap(
    (packed) => (content && intactChunk(replica, content, packed, true)) ?? [],
  );
  const packed = await blobs.writePack(good);
  const kept = new Set(good.map(({ hash }) => hash));
  for (const { hash } of indexed) if (!kept.has(hash)) tables.remove(key.packed(hash));
  blobs.chains.move(packed, file);
  // If only the table was damaged, the new pack has the name of the old one.
  if (packed[0]?.file !== file) {
    if (content !== null) await storage.replace(`${SET_ASIDE_FOLDER}/${file}`, content);
    await storage.remove(file);
  }
  return [...listed, ...indexed].map(({ hash }) => hash);
}

/** Returns each lost chunk with a worknode that uses it. Chunks that no file uses aren't missed. */
async function wantLostChunks(
  replica: Replica,
  dropped: ReadonlySet<string>,
): Promise<Record<string, NodeId | null>> {
  const { blobs, wanted, tables } = replica;
  const lost: Record<string, NodeId | null> = {};
  try {
    for await (const { node, ref, hashes } of lostContents(replica, dropped)) {
      for (const hash of hashes) lost[hash] ??= node;
      wanted.want(ref);
    }
  } catch (error) {
    if (!isDamagedDataError(error)) throw error;
    // With a damaged log, nobody can say which chunks are in use.
    for (const hash of dropped) {
      if (blobs.holds(hash) || wanted.has(hash)) continue;
      lost[hash] = null;
      tables.put(key.blob(hash), WANTED_CHUNK);
    }
  }
  return lost;
}

/**
 * The contents with chunks that should be here, and that no sync would ask for. Old versions and
 * omitted folders may be elsewhere, unless their chunks are among the `dropped`. Reads the whole
 * history, and throws `damage`.
 */
export async function* lostContents(
  replica: Replica,
  dropped: ReadonlySet<string> = new Set(),
): AsyncIterable<{ node: NodeId; ref: BlobRef; hashes: readonly string[] }> {
  const { blobs, wanted, fold } = replica;
  const known = new Set(wanted.list(Infinity).filter((hash) => !dropped.has(hash)));
  const omitted = new OmittedFolders(replica);
  for await (const { node, ref, timeMs } of allBlobWrites(replica)) {
    const isOptional =
      wanted.mayLeaveOut(ref, timeMs) &&
      (omitted.hasNode(node) ||
        !currentBlobRefs(fold.node(node)).some(({ hash }) => hash === ref.hash));
    const hashes = [...chunkHashesOfBlobs(blobs, [ref])].filter(
      (hash) => (!isOptional || dropped.has(hash)) && !known.has(hash) && !blobs.holds(hash),
    );
    if (hashes.length > 0) yield { node, ref, hashes };
  }
}

/** Takes the chunks that are back, or no longer used, off the record. Needs the writer lock. */
export async function noteChunksHealed(replica: Replica): Promise<void> {
  const { blobs, wanted, knownDamage } = replica;
  const all = Object.entries(knownDamage.state.chunks);
  if (all.length > 0) await blobs.indexOrphans();
  const back = new Set(all.flatMap(([hash]) => (blobs.holds(hash) ? hash : [])));
  for (const hash of back) wanted.arrived(hash);
  await replica.flush(null);
  const chunks = Object.fromEntries(all.filter(([hash]) => wanted.has(hash)));
  await knownDamage.update({ chunks }, back.size > 0 ? { chunks: back.size } : undefined);
}

/** Stores lost chunks again from working files that still have that content. Needs the writer lock. */
export async function restoreChunksFromFiles(replica: Replica, dir: WorkDir): Promise<void> {
  const { blobs, view, knownDamage } = replica;
  for (const node of new Set(Object.values(knownDamage.state.chunks))) {
    const path = node && view.pathOf(node);
    const ref = node && view.blobOf(node);
    if (!path || !ref || view.holdsBlob(ref)) continue;
    const hashOfFile = (): string => hashOfPieces('wn/file/1', dir.readPieces(path));
    if (orNull(() => dir.stat(path)?.size === ref.size && hashOfFile()) === ref.hash)
      await blobs.store(dir.readPieces(path), ref.size);
  }
  await noteChunksHealed(replica);
}
