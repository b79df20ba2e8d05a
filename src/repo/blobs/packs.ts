/**
 * Packs: files that hold several chunks each. With one file and fsync per chunk, large transfers
 * would take several times as long. The index has the position of each chunk. A pack also lists its
 * chunks itself, so that the index can be rebuilt.
 *
 *   pack  = record(table) chunk*
 *   table = CBOR [[hash, length]…]
 *
 * `core/model/frame.ts` defines records. A pack's name is the hash of its table, and its content never
 * changes.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { concat, equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { hashHex, secretChecksum } from '../../core/model/crypto.js';
import { orNull } from '../../core/errors.js';
import { encodeRecord, readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import type { Path, Storage } from '../../core/ports.js';
import { key, type Key, type Tables } from '../index/tables.js';
import type { Chunk } from '../history/transfer.js';
import { hex, list, record, uint } from '../../core/encoding/codec.js';

export const PACKS_FOLDER: Path = 'blobs/packs';

/** The file of a chunk that isn't in a pack. */
export function singleChunkPath(hash: string): Path {
  return `blobs/${hash.slice(0, 2)}/${hash}`;
}

export function isPack(file: Path): boolean {
  return file.startsWith(`${PACKS_FOLDER}/`);
}

/** A range of bytes in a pack. */
interface PackRange {
  readonly file: Path;
  readonly offset: number;
  readonly length: number;
}

/** The position of a chunk. */
export interface PackedChunk extends PackRange {
  readonly hash: string;
}

const TABLE = list(
  'chunks of a pack',
  record('chunk of a pack', { hash: hex('hash'), length: uint('length') }),
);

/** Writes chunks into a new pack. Durable once resolved; the caller adds it to the index. */
export async function writePack(
  storage: Storage,
  chunks: readonly Chunk[],
): Promise<readonly PackedChunk[]> {
  const held = chunks.map(({ hash, bytes }) => ({ hash, length: bytes.byteLength }));
  const table = encodeCanonical(TABLE.encode(held));
  const file = `${PACKS_FOLDER}/${hashHex('wn/blob/1', table)}`;
  await storage.replace(file, [encodeRecord(table), ...chunks.map(({ bytes }) => bytes)]);
  return parsePackTable(file, table);
}

/** Reads a pack's own list of chunks. Null if it is damaged. */
export function readPackTable(storage: Storage, file: Path): readonly PackedChunk[] | null {
  const head = storage.readSync(file, 0, RECORD_HEAD_BYTES);
  if (head?.byteLength !== RECORD_HEAD_BYTES) return null;
  const length = new DataView(head.buffer, head.byteOffset).getUint32(0, true);
  const read = readRecord(
    storage.readSync(file, 0, RECORD_HEAD_BYTES + length) ?? new Uint8Array(),
    0,
  );
  return read.ok ? orNull(() => parsePackTable(file, read.payload)) : null;
}

function parsePackTable(file: Path, table: Uint8Array): readonly PackedChunk[] {
  let offset = RECORD_HEAD_BYTES + table.byteLength;
  return TABLE.decode(decodeCanonical(table)).map(({ hash, length }) => {
    offset += length;
    return { hash, file, offset: offset - length, length };
  });
}

export function readPackRange(
  storage: Storage,
  { file, offset, length }: PackRange,
  buffer?: Uint8Array,
): Uint8Array | null {
  const bytes = storage.readSync(file, offset, offset + length, buffer);
  return bytes?.byteLength === length ? bytes : null;
}

// Index records: the pack's name, offset u32, length u32. A chunk outside of packs has one byte, so
// that the loss of its file is noticed. A packed chunk's fingerprint may follow: a random key, and
// the chunk's `secretChecksum` under that key.

const NAME_BYTES = 32;
const PLACE_BYTES = NAME_BYTES + 8;
export const FINGERPRINT_KEY_BYTES = 16;

export function indexPackedChunks(tables: Tables, packed: readonly PackedChunk[]): void {
  for (const { hash, file, offset, length } of packed) {
    const value = Buffer.allocUnsafe(PLACE_BYTES);
    value.set(fromHex(file.slice(PACKS_FOLDER.length + 1)));
    value.writeUInt32LE(offset, NAME_BYTES);
    value.writeUInt32LE(length, NAME_BYTES + 4);
    tables.put(key.packed(hash), value);
  }
}

export function fingerprintOf(secret: Uint8Array, bytes: Uint8Array): Uint8Array {
  return fingerprintWith(secret, secretChecksum(secret, bytes));
}

export function fingerprintWith(secret: Uint8Array, checksum: Uint8Array): Uint8Array {
  return concat([secret, checksum]);
}

export function indexFingerprint(tables: Tables, hash: string, fingerprint: Uint8Array): void {
  const place = tables.get(key.packed(hash));
  if (place?.length === PLACE_BYTES) tables.put(key.packed(hash), concat([place, fingerprint]));
}

/** True if these are the bytes of the chunk `hash`. False also if the chunk has no fingerprint. */
export function matchesFingerprint(tables: Tables, hash: string, bytes: Uint8Array): boolean {
  const known = tables.get(key.packed(hash))?.subarray(PLACE_BYTES);
  if (known === undefined || known.length === 0) return false;
  return equalBytes(known, fingerprintOf(known.subarray(0, FINGERPRINT_KEY_BYTES), bytes));
}

export function indexSingleChunk(tables: Tables, hash: string): void {
  if (!tables.has(key.packed(hash))) tables.setFlag(key.packed(hash));
}

function fileOfRecord(at: Key, value: Uint8Array): Path {
  if (value.byteLength < NAME_BYTES) return singleChunkPath(at.slice(2));
  return `${PACKS_FOLDER}/${toHex(value.subarray(0, NAME_BYTES))}`;
}

/** The packs and single chunks that the index refers to. */
export function indexedChunkFiles(tables: Tables): ReadonlySet<Path> {
  return new Set(Array.from(tables.prefix(key.table('packed')), (row) => fileOfRecord(...row)));
}

/** The chunks that the index expects in these files. */
export function indexedChunksIn(tables: Tables, files: ReadonlySet<Path>): readonly PackedChunk[] {
  const found: { hash: string; file: Path }[] = [];
  for (const [at, value] of tables.prefix(key.table('packed'))) {
    const file = fileOfRecord(at, value);
    if (files.has(file)) found.push({ hash: at.slice(2), file });
  }
  return found.map(
    (each) => findPackedChunk(tables, each.hash) ?? { ...each, offset: 0, length: 0 },
  );
}

export function findPackedChunk(tables: Tables, hash: string): PackedChunk | null {
  const value = tables.get(key.packed(hash));
  if (value === undefined || value.byteLength < NAME_BYTES) return null;
  const view = new DataView(value.buffer, value.byteOffset);
  return {
    hash,
    file: `${PACKS_FOLDER}/${toHex(value.subarray(0, NAME_BYTES))}`,
    offset: view.getUint32(NAME_BYTES, true),
    length: view.getUint32(NAME_BYTES + 4, true),
  };
}

/** Chunks that are adjacent in one pack, or a single chunk outside of packs. */
interface Run {
  readonly hashes: readonly string[];
  readonly place: PackRange | null;
}

/** Groups chunks that are adjacent in a pack, up to `bytesMax`. Keeps their order. */
export function* groupAdjacentChunks(
  tables: Tables,
  hashes: readonly string[],
  bytesMax = Infinity,
): Generator<Run> {
  let run: Run = { hashes: [], place: null };
  for (const hash of hashes) {
    const packed = findPackedChunk(tables, hash);
    const longer = run.place && packed && joined(run.place, packed);
    const place = longer !== null && longer.length <= bytesMax ? longer : null;
    if (place === null && run.hashes.length > 0) yield run;
    run =
      place === null ? { hashes: [hash], place: packed } : { hashes: [...run.hashes, hash], place };
  }
  if (run.hashes.length > 0) yield run;
}

function joined({ file, offset, length }: PackRange, next: PackRange): PackRange | null {
  const follows = next.file === file && next.offset === offset + length;
  return follows ? { file, offset, length: length + next.length } : null;
}
