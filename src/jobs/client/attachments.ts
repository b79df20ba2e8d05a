/**
 * Reads and writes the files beside a module's job in pieces. `jobs/NAME.in` is one canonical CBOR
 * map from paths to contents, which is too large to encode or decode in memory.
 */
import { lowerBound } from '../../core/collections.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { WnError } from '../../core/errors.js';
import { hashOfPieces } from '../../core/model/crypto.js';
import type { BlobRef, Blobs } from '../../repo/blobs/api.js';
import {
  bytesOf,
  contentInRange,
  piecesOf,
  type ByteSource,
  type BytesOrPieces,
  type StoredContent,
} from '../engine/fileContent.js';
import { MODULE_FILES_MAX } from '../engine/limits.js';

export type SeekableContent = StoredContent & ByteSource;

/** The major types of CBOR, as the high bits of an item's first byte. */
const [BYTES, TEXT, MAP] = [0x40, 0x60, 0xa0];
/** From this value on, the low bits say how many bytes the length takes. */
const LONG_LENGTH = 24;

/** The same hash as that of a file with this content. */
export function hashOfContent(content: BytesOrPieces): string {
  return hashOfPieces('wn/file/1', piecesOf(content));
}

export function packInputs(files: ReadonlyMap<string, BytesOrPieces>): StoredContent {
  const entries = [...files]
    .map(([path, content]) => ({ key: encodeCanonical(path), content }))
    .sort((a, b) => Buffer.compare(a.key, b.key))
    .flatMap(({ key, content }) => [key, encodeHead(BYTES, content.byteLength), content]);
  const parts = [encodeHead(MAP, files.size), ...entries];
  return {
    byteLength: parts.reduce((sum, { byteLength }) => sum + byteLength, 0),
    *pieces() {
      for (const part of parts) yield* piecesOf(part);
    },
  };
}

/** A head differs from the number that is its length only in the major type. */
function encodeHead(type: number, length: number): Uint8Array {
  return encodeCanonical(length).map((byte, at) => (at === 0 ? byte | type : byte));
}

/** Finds the files without reading their contents. Throws `invalid`. */
export function unpackInputs(
  packed: SeekableContent,
): readonly (readonly [string, BytesOrPieces])[] {
  let at = 0;
  const take = (length: number): StoredContent => {
    if ((at += length) > packed.byteLength) throw unreadableInputs();
    return contentInRange(packed, at - length, length);
  };
  const readHead = (type: number): number => {
    const [first = 0] = bytesOf(take(1));
    const low = first ^ type;
    if (low < LONG_LENGTH) return low;
    if (low > LONG_LENGTH + 2) throw unreadableInputs();
    return bytesOf(take(2 ** (low - LONG_LENGTH))).reduce((sum, byte) => sum * 256 + byte, 0);
  };
  const count = readHead(MAP);
  if (count > MODULE_FILES_MAX) throw unreadableInputs();
  return Array.from({ length: count }, () => [
    Buffer.from(bytesOf(take(readHead(TEXT)))).toString(),
    take(readHead(BYTES)),
  ]);
}

function unreadableInputs(): WnError {
  return new WnError('invalid', 'the list of its input files can’t be read');
}

export function seekableBytes(bytes: Uint8Array): SeekableContent {
  return {
    byteLength: bytes.byteLength,
    pieces: () => [bytes],
    read: (at, target) => target.set(bytes.subarray(at, at + target.byteLength)),
  };
}

/** Null while a chunk is missing. Throws `damage` if the content doesn't match its hash. */
export function openBlob(blobs: Blobs, ref: BlobRef): SeekableContent | null {
  const source = openChunks(blobs, ref);
  if (source === null) return null;
  let byteLength = 0;
  for (const piece of blobs.pieces(ref)) byteLength += piece.byteLength;
  return { ...contentInRange(source, 0, byteLength), ...source };
}

/** Like `openBlob`, but doesn't read the whole content first. It checks each chunk that it reads. */
export function openChunks(blobs: Blobs, ref: BlobRef): ByteSource | null {
  const chunks = blobs.chunksOf(ref);
  if (chunks?.every((hash) => blobs.holds(hash)) !== true) return null;
  let end = 0;
  const ends = chunks.map((hash) => (end += blobs.sizeOf(hash)));
  let last: { readonly index: number; readonly bytes: Uint8Array | null } | undefined;
  const read = (at: number, target: Uint8Array): void => {
    for (let done = 0; done < target.byteLength;) {
      const index = lowerBound(ends.length, (each) => ends[each]! <= at + done);
      if (last?.index !== index) last = { index, bytes: blobs.read(chunks[index] ?? '') };
      const from = at + done - (ends[index - 1] ?? 0);
      const part = last.bytes?.subarray(from, from + target.byteLength - done);
      if (part === undefined || part.byteLength === 0)
        throw new WnError('unreachable', 'its module or its files are no longer here');
      target.set(part, done);
      done += part.byteLength;
    }
  };
  return { read };
}
