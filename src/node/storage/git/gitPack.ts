/**
 * Reads and writes Git's packs (gitformat-pack(5)). isomorphic-git would hold a whole download in
 * memory, put no limit on its objects, and try to compress sealed files.
 */
import { createHash } from 'node:crypto';
import { deflateSync, inflateSync } from 'node:zlib';
import { orNull, WnError } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import type { SpillBuffer } from '../../disk/spool.js';
import type { ObjectId } from './gitProtocol.js';
import type { Inflated } from '../../deflate.js';

const KINDS = { commit: 1, tree: 2, blob: 3 } as const;
type Kind = keyof typeof KINDS;
/** The type of an object that is stored as a delta against a base, which it names by id. */
const REF_DELTA = 7;
const ID_BYTES = 20;
const HEAD_BYTES = 12;
const OBJECT_HEAD_BYTES_MAX = 7 + ID_BYTES;
const PIECE_BYTES = 1 << 20;

export interface GitObjectWithId {
  readonly id: ObjectId;
  readonly kind: Kind;
  readonly bytes: Buffer;
}

export function makeGitObject(kind: Kind, content: Uint8Array): GitObjectWithId {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
  const id = createHash('sha1').update(`${kind} ${bytes.byteLength}\0`).update(bytes).digest('hex');
  return { id, kind, bytes };
}

export function writePack(objects: readonly GitObjectWithId[]): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.write('PACK');
  head.writeUInt32BE(2, 4);
  head.writeUInt32BE(objects.length, 8);
  const parts = objects.flatMap(({ kind, bytes }) => [
    objectHead(KINDS[kind], bytes.byteLength),
    deflateSync(bytes, { level: kind === 'blob' ? 0 : 1 }),
  ]);
  const content = Buffer.concat([head, ...parts]);
  return Buffer.concat([content, createHash('sha1').update(content).digest()]);
}

/** Encodes a pack entry's header: the kind and 4 bits of the size, then 7 bits in each byte. */
function objectHead(kind: number, size: number): Buffer {
  const head = [(kind << 4) | (size & 15)];
  for (let rest = Math.floor(size / 16); rest > 0; rest = Math.floor(rest / 128)) {
    head[head.length - 1]! |= 128;
    head.push(rest & 127);
  }
  return Buffer.from(head);
}

/** An object in a pack. Its content is read when it is asked for. */
export interface PackedObject {
  readonly kind: Kind;
  readonly size: number;
  readonly read: () => Buffer;
}

/** Throws `invalid` for a damaged pack, and `too_large` for an object over `bytesMax`. */
export function readPack(pack: SpillBuffer, bytesMax: number): ReadonlyMap<ObjectId, PackedObject> {
  const objects = new Map<ObjectId, PackedObject>();
  const add = ({ id, kind, bytes }: GitObjectWithId, read = (): Buffer => bytes): unknown =>
    objects.set(id, { kind, size: bytes.byteLength, read });
  const end = pack.size - ID_BYTES;
  const head = pack.read(0, HEAD_BYTES);
  const isWhole =
    end >= HEAD_BYTES &&
    head.toString('latin1', 0, 4) === 'PACK' &&
    hashOf(pack, end).equals(pack.read(end, ID_BYTES));
  if (!isWhole) throw damaged();
  let deltas: { readonly base: ObjectId; readonly delta: Buffer }[] = [];
  for (const { kind, base, bytes, read } of packEntries(pack, bytesMax)) {
    const [name] = Object.entries(KINDS).find(([, number]) => number === kind) ?? [];
    if (base !== null) deltas.push({ base, delta: bytes });
    else if (name === 'blob') add(makeGitObject(name, bytes), read);
    else if (name !== undefined) add(makeGitObject(name as Kind, bytes));
    // Kind 4 is a tag, which is skipped.
    else if (kind !== 4) throw damaged();
  }
  // Resolves deltas in rounds, since a base may itself be a delta, or come later in the pack.
  while (deltas.length > 0) {
    const waiting = deltas.filter(({ base, delta }) => {
      const known = objects.get(base);
      if (known !== undefined) {
        add(makeGitObject(known.kind, applied(delta, known.read(), bytesMax)));
      }
      return known === undefined;
    });
    if (waiting.length === deltas.length) throw damaged();
    deltas = waiting;
  }
  return objects;
}

/** The blobs in a pack up to where it broke off. Their ids come from their content, so damage is harmless. */
export function salvageBlobs(
  pack: SpillBuffer,
  bytesMax: number,
): (readonly [ObjectId, PackedObject])[] {
  const blobs: (readonly [ObjectId, PackedObject])[] = [];
  orNull(() => {
    for (const { kind, bytes, read } of packEntries(pack, bytesMax)) {
      if (kind !== KINDS.blob) continue;
      blobs.push([makeGitObject('blob', bytes).id, { kind: 'blob', size: bytes.byteLength, read }]);
    }
  });
  return blobs;
}

interface PackEntry {
  readonly kind: number;
  /** Set for a delta. */
  readonly base: ObjectId | null;
  readonly bytes: Buffer;
  /** Reads `bytes` again, so that they needn't stay in memory. */
  readonly read: () => Buffer;
}

function* packEntries(pack: SpillBuffer, bytesMax: number): Generator<PackEntry> {
  if (pack.size < HEAD_BYTES) throw damaged();
  let at = HEAD_BYTES;
  for (let left = pack.read(0, HEAD_BYTES).readUInt32BE(8); left > 0; left--) {
    const start = pack.read(at, OBJECT_HEAD_BYTES_MAX);
    const { size, end: headEnd } = readSize(start, 0, 4);
    const kind = (start[0]! >> 4) & 7;
    if (size > bytesMax) throw tooLarge(size);
    const base = kind === REF_DELTA ? start.toString('hex', headEnd, headEnd + ID_BYTES) : null;
    const from = at + headEnd + (base === null ? 0 : ID_BYTES);
    const { bytes, taken } = inflate(pack, from, size);
    at = from + taken;
    yield { kind, base, bytes, read: () => inflate(pack, from, size).bytes };
  }
}

/** A number in pieces of seven bits, the lowest first. The first byte has `firstBits`. */
function readSize(
  bytes: Buffer,
  start: number,
  firstBits = 7,
): { readonly size: number; readonly end: number } {
  let size = 0;
  let at = start;
  for (let unit = 1, bits = firstBits; ; unit *= 2 ** bits, bits = 7) {
    const byte = bytes[at++];
    if (byte === undefined || at - start > 7) throw damaged();
    size += (byte & (2 ** bits - 1)) * unit;
    if (byte < 128) return { size, end: at };
  }
}

function hashOf(pack: SpillBuffer, end: number): Buffer {
  const hash = createHash('sha1');
  for (let at = 0; at < end; at += PIECE_BYTES) {
    hash.update(pack.read(at, Math.min(PIECE_BYTES, end - at)));
  }
  return hash.digest();
}

/** Inflates one object of a known size, and says how long its compressed form was. */
function inflate(
  pack: SpillBuffer,
  at: number,
  size: number,
): { readonly bytes: Buffer; readonly taken: number } {
  // zlib's `compressBound` for any settings.
  const from = pack.read(at, Math.ceil(size * 1.15) + 1_024);
  try {
    const options = { info: true, maxOutputLength: Math.max(size, 1) };
    const { buffer, engine } = inflateSync(from, options) as unknown as Inflated;
    if (buffer.byteLength === size) return { bytes: buffer, taken: engine.bytesWritten };
  } catch {
    // A damaged stream gets the same error as a wrong length.
  }
  throw damaged();
}

/** Builds an object from its base by copying pieces of it and inserting new ones. */
function applied(delta: Buffer, base: Buffer, bytesMax: number): Buffer {
  const from = readSize(delta, 0);
  const to = readSize(delta, from.end);
  if (from.size !== base.byteLength) throw damaged();
  if (to.size > bytesMax) throw tooLarge(to.size);
  const pieces: Buffer[] = [];
  let left = to.size;
  const add = (piece: Buffer): void => {
    left -= piece.byteLength;
    if (left < 0) throw damaged();
    pieces.push(piece);
  };
  for (let at = to.end; at < delta.byteLength;) {
    const code = delta[at++]!;
    if (code < 128) {
      add(delta.subarray(at, (at += code)));
      continue;
    }
    // Each of the lower bits says whether a byte of the offset (four) or length (three) is there.
    const numberOf = (...bits: readonly number[]): number =>
      bits.reduce((sum, bit, n) => sum + (code & bit ? (delta[at++] ?? 0) * 256 ** n : 0), 0);
    const start = numberOf(1, 2, 4, 8);
    add(base.subarray(start, start + (numberOf(16, 32, 64) || 65_536)));
  }
  if (left > 0) throw damaged();
  return Buffer.concat(pieces);
}

function damaged(): WnError {
  return new WnError('invalid', 'the Git server sends damaged data', {
    hint: say`nothing was changed here; run the same command again, or run ${shell`git fsck`} on the server`,
  });
}

function tooLarge(size: number): WnError {
  return new WnError('too_large', `a file in the Git repository has ${size} bytes`, {
    hint: 'nothing was changed here; wn stores no such files: remove it from the branches wn/…',
  });
}
