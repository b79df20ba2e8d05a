/**
 * Packs: files that hold several chunks each. With one file and fsync per chunk, large transfers
 * would take several times as long. The index has the position of each chunk. A pack also lists its
 * chunks itself, so that the index can be rebuilt.
 *
 *   pack  = record(table) chunk*
 *   table = CBOR [[hash, length] | [hash, length of the form, size of the chunk, is a delta?]…]
 *
 * `core/model/frame.ts` defines records. A pack's name is the hash of its table and its forms, and its
 * content never changes.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { concat, equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { hashOfPieces, secretChecksum } from '../../core/model/crypto.js';
import { orNull } from '../../core/errors.js';
import { encodeRecord, readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import type { Path, Storage } from '../../core/ports.js';
import { key, type Key, type Tables } from '../index/tables.js';
import type { Chunk } from '../history/transfer.js';
import { hex, list, optional, record, uint } from '../../core/encoding/codec.js';
import { parseFormHead } from './forms.js';

export const CHUNKS_FOLDER: Path = 'blobs';
export const PACKS_FOLDER: Path = 'blobs/packs';
/**
 * Packs with forms have names that 0.9.0 takes for somebody else's. A process of that version that
 * still has the copy open would otherwise set them aside as damaged.
 */
export const FORM_PACKS_FOLDER: Path = 'blobs/forms';
const FORM_PACK_ENDING = '.pack';

function packPath(name: string, hasForms: boolean): Path {
  return hasForms ? `${FORM_PACKS_FOLDER}/${name}${FORM_PACK_ENDING}` : `${PACKS_FOLDER}/${name}`;
}

function isFormPack(file: Path): boolean {
  return file.startsWith(`${FORM_PACKS_FOLDER}/`) && file.endsWith(FORM_PACK_ENDING);
}

/** The file of a chunk that isn't in a pack. */
export function singleChunkPath(hash: string): Path {
  return `blobs/${hash.slice(0, 2)}/${hash}`;
}

export function isPack(file: Path): boolean {
  return file.startsWith(`${PACKS_FOLDER}/`) || isFormPack(file);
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
  /** Set unless the chunk is stored raw. A pack's table only says whether `deltas` is above 0. */
  readonly form?: { readonly size: number; readonly deltas: number } | undefined;
}

const TABLE = list(
  'chunks of a pack',
  record('chunk of a pack', {
    hash: hex('hash'),
    length: uint('length'),
    size: optional(uint('size')),
    deltas: optional(uint('is a delta')),
  }),
);

/** Writes chunks into a new pack. Durable once resolved; the caller adds it to the index. */
export async function writePack(
  storage: Storage,
  chunks: readonly Chunk[],
): Promise<readonly PackedChunk[]> {
  const held = chunks.map(({ hash, bytes, isForm }) => {
    const length = bytes.byteLength;
    if (!isForm) return { hash, length };
    // A damaged form is copied as it is, so that its reader finds the damage.
    const { size = 0, bases = [] } = parseFormHead(bytes) ?? {};
    return { hash, length, size, deltas: Math.min(1, bases.length) };
  });
  const table = encodeCanonical(TABLE.encode(held));
  const forms = chunks.flatMap(({ bytes, isForm }) => (isForm ? [bytes] : []));
  const file = packPath(hashOfPieces('wn/blob/1', [table, ...forms]), forms.length > 0);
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
  return TABLE.decode(decodeCanonical(table)).map(({ hash, length, size, deltas = 0 }) => {
    offset += length;
    const place = { hash, file, offset: offset - length, length };
    return size === undefined ? place : { ...place, form: { size, deltas } };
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

// Index records: the pack's name, offset u32, length u24, flags u8, and for a form the chunk's size
// u24 and its deltas u8. A packed chunk's fingerprint may follow: a random key, and the chunk's
// `secretChecksum` under that key. A chunk outside of packs has only the flags, so that the loss of
// its file is noticed.

const NAME_BYTES = 32;
const PLACE_BYTES = NAME_BYTES + 8;
const FORM_PLACE_BYTES = PLACE_BYTES + 4;
const [IN_FORM_PACK, IS_FORM, IS_RAW_BASE] = [1, 2, 4];
export const FINGERPRINT_KEY_BYTES = 16;

function flagsAt(value: Uint8Array): number {
  return Math.min(value.length, PLACE_BYTES) - 1;
}

function hasFlag(value: Uint8Array | undefined, flag: number): boolean {
  return value !== undefined && (value[flagsAt(value)]! & flag) !== 0;
}

function placeBytesOf(value: Uint8Array): number {
  return hasFlag(value, IS_FORM) ? FORM_PLACE_BYTES : PLACE_BYTES;
}

/** Only for `Chains`, which knows when a row may be written. */
export function indexPackedChunk(tables: Tables, packed: PackedChunk): void {
  const { hash, file, offset, length, form } = packed;
  const value = Buffer.allocUnsafe(form ? FORM_PLACE_BYTES : PLACE_BYTES);
  const start = file.lastIndexOf('/') + 1;
  value.set(fromHex(file.slice(start, start + 2 * NAME_BYTES)));
  value.writeUInt32LE(offset, NAME_BYTES);
  value.writeUIntLE(length, NAME_BYTES + 4, 3);
  value[PLACE_BYTES - 1] = (isFormPack(file) ? IN_FORM_PACK : 0) | (form ? IS_FORM : 0);
  if (form) value.writeUInt32LE(form.size + form.deltas * 2 ** 24, PLACE_BYTES);
  tables.put(key.packed(hash), value);
}

/** Notes that a delta may depend on a raw chunk. Does nothing for a form. */
export function markAsBase(tables: Tables, hash: string): void {
  const value = tables.get(key.packed(hash));
  if (value === undefined || hasFlag(value, IS_FORM | IS_RAW_BASE)) return;
  const at = flagsAt(value);
  tables.put(key.packed(hash), Uint8Array.from(value).fill(value[at]! | IS_RAW_BASE, at, at + 1));
}

export function isMarkedAsBase(tables: Tables, hash: string): boolean {
  return hasFlag(tables.get(key.packed(hash)), IS_RAW_BASE);
}

export function fingerprintOf(secret: Uint8Array, bytes: Uint8Array): Uint8Array {
  return fingerprintWith(secret, secretChecksum(secret, bytes));
}

export function fingerprintWith(secret: Uint8Array, checksum: Uint8Array): Uint8Array {
  return concat([secret, checksum]);
}

export function indexFingerprint(tables: Tables, hash: string, fingerprint: Uint8Array): void {
  const place = tables.get(key.packed(hash));
  if (place === undefined || place.length !== placeBytesOf(place)) return;
  // A chunk that has changed once will probably change again, so a delta isn't worth the bytes.
  if (!place[FORM_PLACE_BYTES - 1]) tables.put(key.packed(hash), concat([place, fingerprint]));
}

/** True if these are the bytes of the chunk `hash`. False also if the chunk has no fingerprint. */
export function matchesFingerprint(tables: Tables, hash: string, bytes: Uint8Array): boolean {
  const value = tables.get(key.packed(hash));
  const known = value?.subarray(placeBytesOf(value));
  if (known === undefined || known.length === 0) return false;
  return equalBytes(known, fingerprintOf(known.subarray(0, FINGERPRINT_KEY_BYTES), bytes));
}

export function indexSingleChunk(tables: Tables, hash: string, replaces = false): void {
  const isKnown = tables.has(key.packed(hash));
  if (replaces || !isKnown) tables.put(key.packed(hash), Uint8Array.of(isKnown ? IS_RAW_BASE : 0));
}

function packOfRecord(value: Uint8Array): Path {
  return packPath(toHex(value.subarray(0, NAME_BYTES)), hasFlag(value, IN_FORM_PACK));
}

function fileOfRecord(at: Key, value: Uint8Array): Path {
  return value.byteLength < NAME_BYTES ? singleChunkPath(at.slice(2)) : packOfRecord(value);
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
  const uint24At = (at: number): number => view.getUint32(at, true) & 0xff_ffff;
  return {
    hash,
    file: packOfRecord(value),
    offset: view.getUint32(NAME_BYTES, true),
    length: uint24At(NAME_BYTES + 4),
    form: hasFlag(value, IS_FORM)
      ? { size: uint24At(PLACE_BYTES), deltas: value[FORM_PLACE_BYTES - 1]! }
      : undefined,
  };
}

/** Raw chunks that are adjacent in one pack, or any other single chunk. */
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
    const found = findPackedChunk(tables, hash);
    const packed = found?.form ? null : found;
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
