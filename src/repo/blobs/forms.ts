/**
 * A form is a chunk in fewer bytes: compressed, or as a delta. It is the same in a pack and on the
 * wire (`docs/design/chunks.md`).
 *
 *   form = size of the chunk (u24 LE) ‖ flags (u8) ‖ hash of a base… ‖ body ‖ CRC-32 (u32 LE)
 *
 * The flags hold the number of bases, plus 128 if the body is a Brotli stream. Without bases the body
 * holds the chunk, and otherwise a delta. The checksum tells a damaged form from a damaged base.
 */
import { bufferOf, fromHex, toHex } from '../../core/bytes.js';
import { CHUNK_BYTES_MAX } from '../../core/limits.js';
import type { Deflate, Storage } from '../../core/ports.js';
import type { Chunk } from '../history/transfer.js';
import { applyDelta, BASES_MAX } from './delta.js';

const [HEAD_BYTES, HASH_BYTES, CHECKSUM_BYTES] = [4, 32, 4];
export const FORM_HEAD_BYTES_MAX = HEAD_BYTES + BASES_MAX * HASH_BYTES;
const IS_COMPRESSED = 128;
/** Less data hardly shrinks, and each Brotli stream takes a while to begin. */
const COMPRESSED_BYTES_MIN = 256;
/** A smaller saving isn't worth the time that each later read takes. */
const SIZE_SHARE_MAX = 0.95;

export interface FormHead {
  readonly size: number;
  readonly bases: readonly string[];
}

export interface Form extends FormHead {
  readonly body: Uint8Array;
  readonly isCompressed: boolean;
}

/** Reads the first bytes of a form, without a check of the rest. Null if they are malformed. */
export function parseFormHead(bytes: Uint8Array): FormHead | null {
  const count = (bytes[3] ?? 0) & ~IS_COMPRESSED;
  if (count > BASES_MAX || bytes.length < HEAD_BYTES + count * HASH_BYTES) return null;
  const size = bytes[0]! | (bytes[1]! << 8) | (bytes[2]! << 16);
  const bases: string[] = [];
  for (let at = HEAD_BYTES; bases.length < count; at += HASH_BYTES)
    bases.push(toHex(bytes.subarray(at, at + HASH_BYTES)));
  return size > CHUNK_BYTES_MAX ? null : { size, bases };
}

export class FormCodec {
  constructor(
    private readonly deflate: Deflate,
    private readonly storage: Pick<Storage, 'crc32'>,
  ) {}

  /** The chunk in a form without bases, or as it is if that saves too little. */
  whole({ hash, bytes }: Chunk, effort?: 'fast'): Chunk {
    const isWorthTrying = bytes.length >= COMPRESSED_BYTES_MIN && !looksRandom(bytes);
    const form = isWorthTrying ? this.encode(bytes.length, [], bytes, effort) : bytes;
    const isSmaller = form.length < SIZE_SHARE_MAX * bytes.length;
    return isSmaller ? { hash, bytes: form, isForm: true } : { hash, bytes };
  }

  encode(size: number, bases: readonly string[], plain: Uint8Array, effort?: 'fast'): Uint8Array {
    const stream = plain.length < COMPRESSED_BYTES_MIN ? plain : this.deflate.brotli(plain, effort);
    const isCompressed = stream.length < SIZE_SHARE_MAX * plain.length;
    const head = Buffer.alloc(HEAD_BYTES, bases.length + (isCompressed ? IS_COMPRESSED : 0));
    head.writeUIntLE(size, 0, 3);
    const body = isCompressed ? stream : plain;
    const form = Buffer.concat([head, ...bases.map(fromHex), body, Buffer.alloc(CHECKSUM_BYTES)]);
    const end = form.length - CHECKSUM_BYTES;
    form.writeUInt32LE(this.storage.crc32(form.subarray(0, end)), end);
    return form;
  }

  /** Null if the form is damaged or malformed. */
  parse(bytes: Uint8Array): Form | null {
    const end = bytes.length - CHECKSUM_BYTES;
    const checked = bytes.subarray(0, Math.max(0, end));
    const head = parseFormHead(checked);
    if (head === null || this.storage.crc32(checked) !== bufferOf(bytes).readUInt32LE(end))
      return null;
    const body = checked.subarray(HEAD_BYTES + head.bases.length * HASH_BYTES);
    return { size: head.size, bases: head.bases, body, isCompressed: bytes[3]! >= IS_COMPRESSED };
  }

  /** Null if the body is malformed. A delta's result is a part of `buffer`, if that is given. */
  decode(form: Form, bases: readonly Uint8Array[], buffer?: Uint8Array): Uint8Array | null {
    const { size, body, isCompressed } = form;
    const likelyBytes = bases.length === 0 ? size : 4 * body.length;
    // No delta is longer than its chunk, since each step saves more than it takes.
    const plain = isCompressed ? this.deflate.unbrotli(body, size, likelyBytes) : body;
    if (plain === null || bases.length === 0) return plain?.length === size ? plain : null;
    const target = buffer?.subarray(0, size) ?? Buffer.allocUnsafe(size);
    return applyDelta(plain, bases, target) ? target : null;
  }
}

const SAMPLES = 512;
const counts = new Uint16Array(256);

/** True for photos, films and archives, in which a sample's bytes are equal only by chance. */
export function looksRandom(bytes: Uint8Array): boolean {
  if (bytes.length < 2 * SAMPLES) return false;
  // An odd stride doesn't meet the same byte of each record.
  const stride = (Math.floor(bytes.length / SAMPLES) - 1) | 1;
  let equalPairs = 0;
  counts.fill(0);
  for (let sample = 0; sample < SAMPLES; sample++) equalPairs += counts[bytes[sample * stride]!]!++;
  const byChance = (SAMPLES * (SAMPLES - 1)) / 2 / 256;
  return equalPairs < 1.4 * byChance;
}
