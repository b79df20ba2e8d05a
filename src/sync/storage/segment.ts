/**
 * A segment: commits and chunks in one sealed file, for all members. Each file has a key of its
 * own, derived from the file's name. So a file under another name can't be opened.
 *
 *   file   = "wn-seg1\n" key id (8) random (24) ciphertext tag (16)      ChaCha20-Poly1305, nonce 0
 *   key id = first 8 bytes of H("wn/storage-key-id/1", key)
 *   its key: HMAC("wn/storage-segment/1", key, random, name of the file)
 *   plain  = raw deflate of: length (u32) header frame…
 *   header = CBOR [[[dev, epoch, from, to]…], strong | null, [absent chunk…]]
 *   frame  = time (u64) length (u32) RUNS | PART | RECORDS | BLOB        as in a session
 *
 * A segment that replaces those of other writers lists them in its first frame, as a message of a type
 * that earlier versions skip: CBOR [255, [[writer, first, last, size]…]].
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { bufferOf, concat, equalBytes, startsWithBytes, utf8 } from '../../core/bytes.js';
import {
  AEAD_TAG_BYTES,
  hash,
  mac,
  decryptWithOneTimeKey,
  encryptWithOneTimeKey,
} from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import { STORED_ABSENT_CHUNKS_MAX, STORED_SEGMENT_PLAIN_BYTES_MAX } from '../../core/limits.js';
import type { Deflate } from '../../core/ports.js';
import {
  hex,
  id,
  list,
  nullable,
  optional,
  record,
  text,
  uint,
  type Decoded,
} from '../../core/encoding/codec.js';
import type { ReplicaStatePorts } from '../../repo/replicaState.js';

const MAGIC = utf8('wn-seg1\n');
const KEY_ID_BYTES = 8;
const RANDOM_BYTES = 24;
const HEAD_BYTES = MAGIC.byteLength + KEY_ID_BYTES + RANDOM_BYTES;
const FRAME_HEAD_BYTES = 12;

/** Commits of one log. */
const SPAN = record('span', {
  dev: id('device'),
  epoch: id('epoch', 8),
  from: uint('seq'),
  to: uint('seq'),
});
export type CommitSpan = Decoded<typeof SPAN>;

/** A range of strong log entries. `branch` changes with each recovery of the consensus group. */
const STRONG_SPAN = record('strong log', {
  branch: text('branch'),
  after: uint('entry'),
  upTo: uint('entry'),
  /** Only in slots: the hash of entry `upTo`. */
  head: optional(hex('hash of an entry')),
});
export type StrongSpan = Decoded<typeof STRONG_SPAN>;

const HEADER = record('header', {
  spans: list('spans', SPAN),
  strong: nullable(STRONG_SPAN),
  /** Hashes of chunks that the commits refer to and that the writer lacked. */
  absent: list('chunks', hex('chunk')),
});

const REPLACED_SEGMENT = record('replaced segment', {
  writer: hex('writer', 16),
  first: uint('number'),
  last: uint('number'),
  size: uint('size'),
});
export type ReplacedSegment = Decoded<typeof REPLACED_SEGMENT>;
const REPLACES = record('replaces', { type: uint('type'), parts: list('parts', REPLACED_SEGMENT) });
const REPLACES_TYPE = 255;
/** The first bytes of `REPLACES` in CBOR: a list of two items, and the type. */
const REPLACES_START = Uint8Array.of(0x82, 0x18, REPLACES_TYPE);

export interface SegmentHeader extends Decoded<typeof HEADER> {
  /** Segments in other folders whose frames are all in this one. */
  readonly replaces?: readonly ReplacedSegment[];
}

/** A frame with the time of its last commit. Sorting by `time` gives a causal order. */
export interface TimedFrame {
  readonly time: bigint;
  readonly frame: Uint8Array;
}

export interface Segment extends SegmentHeader {
  readonly frames: readonly TimedFrame[];
}

export const EMPTY_SEGMENT: Segment = { spans: [], strong: null, absent: [], frames: [] };

export function keyId(key: Uint8Array): Uint8Array {
  return hash('wn/storage-key-id/1', key).subarray(0, KEY_ID_BYTES);
}

function fileKey(key: Uint8Array, random: Uint8Array, name: string): Uint8Array {
  return mac('wn/storage-segment/1', key, random, utf8(name));
}

export async function sealSegment(
  segment: Segment,
  name: string,
  key: Uint8Array,
  { deflate, rng }: Pick<ReplicaStatePorts, 'deflate' | 'rng'>,
): Promise<Uint8Array> {
  const header = encodeCanonical(HEADER.encode(segment));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(header.byteLength);
  const { replaces: parts } = segment;
  const replaces = parts && encodeCanonical(REPLACES.encode({ type: REPLACES_TYPE, parts }));
  const timed = replaces ? [{ time: 0n, frame: replaces }, ...segment.frames] : segment.frames;
  const frames = timed.flatMap(({ time, frame }) => {
    const head = Buffer.alloc(FRAME_HEAD_BYTES);
    head.writeBigUInt64BE(time);
    head.writeUInt32BE(frame.byteLength, 8);
    return [head, frame];
  });
  const plain = await deflate.deflateRaw(concat([length, header, ...frames]));
  const random = rng.bytes(RANDOM_BYTES);
  return concat([
    MAGIC,
    keyId(key),
    random,
    encryptWithOneTimeKey(fileKey(key, random, name), plain),
  ]);
}

/**
 * Returns `locked` if none of `keys` fits, and `damaged` for anything that wasn't sealed under this
 * name.
 */
export function unsealSegment(
  bytes: Uint8Array,
  name: string,
  keys: readonly Uint8Array[],
  deflate: Deflate,
): Segment | 'locked' | 'damaged' {
  if (bytes.byteLength < HEAD_BYTES + AEAD_TAG_BYTES) return 'damaged';
  if (!startsWithBytes(bytes, MAGIC)) return 'damaged';
  const id = bytes.subarray(MAGIC.byteLength, MAGIC.byteLength + KEY_ID_BYTES);
  const key = keys.find((each) => equalBytes(keyId(each), id));
  // Ids are hashes, so one that almost fits is no other key's.
  const almostFits = (each: Uint8Array): boolean =>
    keyId(each).filter((byte, at) => byte === id[at]).length > KEY_ID_BYTES / 2;
  if (key === undefined) return keys.some(almostFits) ? 'damaged' : 'locked';
  const random = bytes.subarray(HEAD_BYTES - RANDOM_BYTES, HEAD_BYTES);
  const packed = decryptWithOneTimeKey(fileKey(key, random, name), bytes.subarray(HEAD_BYTES));
  const plain = packed && deflate.inflateRaw(packed, STORED_SEGMENT_PLAIN_BYTES_MAX);
  if (plain === null) return 'damaged';
  try {
    return decodeSegment(plain);
  } catch (error) {
    if (error instanceof WnError || error instanceof RangeError) return 'damaged';
    throw error;
  }
}

function decodeSegment(plain: Uint8Array): Segment {
  const view = bufferOf(plain);
  const headerEnd = 4 + view.readUInt32BE(0);
  const { absent, ...header } = HEADER.decode(decodeCanonical(plain.subarray(4, headerEnd)));
  const frames: TimedFrame[] = [];
  for (let at = headerEnd; at < plain.byteLength;) {
    const [time, length] = [view.readBigUInt64BE(at), view.readUInt32BE(at + 8)];
    at += FRAME_HEAD_BYTES;
    frames.push({ time, frame: plain.subarray(at, at + length) });
    at += length;
    if (at > plain.byteLength) throw new WnError('invalid', 'a segment that is cut short');
  }
  const segment = { ...header, absent: absent.slice(0, STORED_ABSENT_CHUNKS_MAX), frames };
  const first = frames[0]?.frame;
  if (first === undefined || !startsWithBytes(first, REPLACES_START)) return segment;
  const { parts } = REPLACES.decode(decodeCanonical(first));
  return { ...segment, frames: frames.slice(1), replaces: parts };
}
