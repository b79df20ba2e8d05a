/**
 * Sealed segments: the stream of a segment, compressed in independent blocks. Offsets in the
 * stream stay the same, so positions remain valid.
 *
 *   sealed = "wnsegz1\n" record(head) block*
 *   head   = CBOR [stream-bytes, commits, [[block-bytes, crc32c]…]]
 *
 * Each block holds the next 64 KiB of the stream in raw deflate (RFC 1951); the last may be
 * shorter. Its CRC-32C covers the compressed bytes. So damage is detected before decompression,
 * even in bits that deflate ignores. The table comes first, so that one read finds any block and a
 * receiver can check blocks as they arrive.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { concat, startsWithBytes, utf8 } from '../../core/bytes.js';
import { assert, WnError, orNull } from '../../core/errors.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { SEALED_BLOCK_BYTES, SEALED_HEAD_BYTES_MAX } from '../../core/limits.js';
import { mapConcurrent } from '../../core/pool.js';
import type { Deflate } from '../../core/ports.js';
import { SEGMENT_STREAM_BYTES_MAX } from './segment.js';
import { list, record, uint } from '../../core/encoding/codec.js';

const SEALED_MAGIC = utf8('wnsegz1\n');

/** Deflate makes incompressible bytes slightly longer, but never by this much. */
const DEFLATED_BYTES_MAX = SEALED_BLOCK_BYTES + 1024;

/** Keeps the threads that compress busy. Each block takes about 400 KB meanwhile. */
const BLOCKS_AT_ONCE = 8;

const HEAD = record('head', {
  streamBytes: uint('length of the stream'),
  commits: uint('count of commits'),
  table: list('blocks', record('block', { bytes: uint('length'), crc: uint('checksum') })),
});

export interface SealedBlock {
  /** Offset in the file. */
  readonly offset: number;
  /** Compressed length in the file. */
  readonly bytes: number;
  readonly crc: number;
  /** Uncompressed length. */
  readonly streamBytes: number;
}

export interface SealedSegmentHeader {
  readonly streamBytes: number;
  readonly commits: number;
  readonly blocks: readonly SealedBlock[];
  readonly fileBytes: number;
}

export async function encodeSealed(
  stream: Uint8Array,
  commits: number,
  deflate: Deflate,
): Promise<Uint8Array> {
  assert(
    stream.byteLength > 0 && stream.byteLength <= SEGMENT_STREAM_BYTES_MAX,
    () =>
      `a segment to seal must have 1 to ${SEGMENT_STREAM_BYTES_MAX} bytes, got ${stream.byteLength}`,
  );
  const plain = Array.from({ length: Math.ceil(stream.byteLength / SEALED_BLOCK_BYTES) }, (_, at) =>
    stream.subarray(at * SEALED_BLOCK_BYTES, (at + 1) * SEALED_BLOCK_BYTES),
  );
  const blocks = await mapConcurrent(BLOCKS_AT_ONCE, plain, (each) =>
    deflate.deflateRaw(each, 'fast'),
  );
  const table = blocks.map((block) => ({ bytes: block.byteLength, crc: crc32c(block) }));
  const fields = HEAD.encode({ streamBytes: stream.byteLength, commits, table });
  const head = encodeRecord(encodeCanonical(fields));
  assert(
    SEALED_MAGIC.byteLength + head.byteLength <= SEALED_HEAD_BYTES_MAX,
    () => `a table of ${head.byteLength} bytes doesn’t fit the head of a sealed segment`,
  );
  return concat([SEALED_MAGIC, head, ...blocks]);
}

/** Parses the first `SEALED_HEAD_BYTES_MAX` bytes of a file. Null if they are no valid head. */
export function readSealedSegmentHeader(start: Uint8Array): SealedSegmentHeader | null {
  if (!startsWithBytes(start, SEALED_MAGIC)) return null;
  const read = readRecord(start, SEALED_MAGIC.byteLength, SEALED_HEAD_BYTES_MAX);
  return read.ok ? orNull(() => decodeHead(read.payload, read.next)) : null;
}

function decodeHead(payload: Uint8Array, firstBlock: number): SealedSegmentHeader {
  const { streamBytes, commits, table } = HEAD.decode(decodeCanonical(payload));
  const isWhole = table.length === Math.ceil(streamBytes / SEALED_BLOCK_BYTES);
  if (streamBytes === 0 || streamBytes > SEGMENT_STREAM_BYTES_MAX || !isWhole) {
    throw new WnError('invalid', `a sealed stream of ${streamBytes} bytes`);
  }
  let offset = firstBlock;
  const blocks = table.map(({ bytes, crc }, index) => {
    if (bytes > DEFLATED_BYTES_MAX) throw new WnError('invalid', 'a block that is too long');
    offset += bytes;
    const left = streamBytes - index * SEALED_BLOCK_BYTES;
    return { offset: offset - bytes, bytes, crc, streamBytes: Math.min(SEALED_BLOCK_BYTES, left) };
  });
  return { streamBytes, commits, blocks, fileBytes: offset };
}

/** Decompresses a block. Null if the bytes don't match it. */
export function inflateBlock(
  block: SealedBlock,
  deflated: Uint8Array,
  deflate: Deflate,
): Uint8Array | null {
  if (deflated.byteLength !== block.bytes || crc32c(deflated) !== block.crc) return null;
  const stream = deflate.inflateRaw(deflated, block.streamBytes);
  return stream?.byteLength === block.streamBytes ? stream : null;
}

/** The readable part of a sealed file. */
export interface UnsealResult {
  /** The stream up to the first damage. */
  readonly stream: Uint8Array;
  /** Null if the head is damaged. */
  readonly commits: number | null;
  /** With an offset in the file. */
  readonly damage: { readonly offset: number; readonly what: string } | null;
}

/** Reads a whole sealed file. Never throws. */
export function unseal(file: Uint8Array, deflate: Deflate): UnsealResult {
  const head = readSealedSegmentHeader(file.subarray(0, SEALED_HEAD_BYTES_MAX));
  if (head === null) {
    const damage = { offset: 0, what: 'the head of the sealed segment is damaged' };
    return { stream: new Uint8Array(0), commits: null, damage };
  }
  const parts: Uint8Array[] = [];
  let damage: UnsealResult['damage'] = null;
  for (const block of head.blocks) {
    const deflated = file.subarray(block.offset, block.offset + block.bytes);
    const part = inflateBlock(block, deflated, deflate);
    if (part === null) {
      const cut = deflated.byteLength < block.bytes;
      damage = { offset: block.offset, what: cut ? 'the file is cut short' : 'a block is damaged' };
      break;
    }
    parts.push(part);
  }
  if (damage === null && file.byteLength > head.fileBytes) {
    damage = { offset: head.fileBytes, what: 'foreign bytes follow the last block' };
  }
  return { stream: concat(parts), commits: head.commits, damage };
}

/** The whole stream, with zeros in place of damaged blocks. Empty if the head is damaged. */
export function unsealAroundDamage(file: Uint8Array, deflate: Deflate): Uint8Array {
  const blocks = readSealedSegmentHeader(file.subarray(0, SEALED_HEAD_BYTES_MAX))?.blocks ?? [];
  return concat(
    blocks.map((block) => {
      const deflated = file.subarray(block.offset, block.offset + block.bytes);
      return inflateBlock(block, deflated, deflate) ?? new Uint8Array(block.streamBytes);
    }),
  );
}
