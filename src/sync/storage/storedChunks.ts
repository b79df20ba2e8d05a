/**
 * Tracks which segment of a storage holds which chunks. So a writer uploads each chunk once, and a
 * reader downloads only the segments whose chunks it needs.
 *
 * A large upload puts its chunks into segments of their own, and then adds a catalogue of these
 * segments. The number before a catalogue stays unused, which tells readers to read it first.
 *
 *   catalogue = a segment with one frame: CBOR [254, writer, [[number, size, chunk ids]…]]
 *   chunk id  = the first 12 bytes of the chunk's hash
 *
 * Earlier versions skip that frame, and download all segments.
 */
import { fromHex, startsWithBytes, toHex } from '../../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { bytes, hex, list, record, uint } from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import { STORED_ABSENT_CHUNKS_MAX } from '../../core/limits.js';
import type { ChunkOrList } from '../../repo/blobs/api.js';
import type { KnownSegment, KnownStorageState } from './memory.js';
import { isDeviceFolder, type ListedSegment } from './names.js';
import { EMPTY_SEGMENT, type Segment, type SegmentHeader, type TimedFrame } from './segment.js';

/** Chunk ids in hex, one after the other. Whole hashes would make the storage's state file large. */
export type ChunkIds = string;

const ID_BYTES = 12;
const ID_CHARS = 2 * ID_BYTES;
/** The start of a BLOB message in CBOR: a list of three items, the type, and the hash's length. */
const BLOB_START = Uint8Array.of(0x83, 8, 0x58, 32);
const CBOR_NULL = 0xf6;

const CATALOGUE_TYPE = 254;
const CATALOGUE = record('catalogue', {
  type: uint('type'),
  writer: hex('writer', 16),
  segments: list(
    'segments',
    record('segment', { number: uint('number'), size: uint('size'), ids: bytes('chunk ids') }),
  ),
});
/** Segments in one catalogue. */
export const CATALOGUE_SEGMENTS_MAX = 256;

export function chunkIdOf(hash: string): string {
  return hash.slice(0, ID_CHARS);
}

export function* eachChunkId(ids: ChunkIds = ''): Generator<string> {
  for (let at = 0; at < ids.length; at += ID_CHARS) yield ids.slice(at, at + ID_CHARS);
}

/** The hash that a frame gives for its chunk; null for other frames. Doesn't copy the chunk. */
export function chunkHashIn(frame: Uint8Array): string | null {
  const end = BLOB_START.byteLength + 32;
  if (!startsWithBytes(frame, BLOB_START) || (frame[end] ?? CBOR_NULL) === CBOR_NULL) return null;
  return toHex(frame.subarray(BLOB_START.byteLength, end));
}

export function chunkIdsIn(frames: readonly TimedFrame[]): ChunkIds {
  return frames.map(({ frame }) => chunkIdOf(chunkHashIn(frame) ?? '')).join('');
}

/** Returns a test whether one of the segments holds a chunk, given its hash or its id. */
export function holdsChunkTest(segments: readonly KnownSegment[]): (hash: string) => boolean {
  let ids: ReadonlySet<string> | undefined;
  return (hash) => {
    ids ??= new Set(segments.flatMap(({ chunks }) => [...eachChunkId(chunks)]));
    return ids.has(chunkIdOf(hash));
  };
}

/**
 * Returns a test whether the storage says that it has a chunk, or a list with all its chunks. The
 * list itself is unread, so it counts only if no chunk that the storage lacks could be in it.
 * `isOutsideLists` is true for the id of a chunk that is known to belong elsewhere.
 */
export function keepsChunkTest(
  { segments, absent, lostChunks, unreadable }: KnownStorageState,
  isOutsideLists: (id: string) => boolean,
): (chunk: ChunkOrList) => boolean {
  const isStored = holdsChunkTest(segments.filter(({ goneMs }) => goneMs === undefined));
  const gone = segments.flatMap(({ goneMs, chunks }) => (goneMs === undefined ? [] : [chunks]));
  const lacking = [
    ...absent.map(chunkIdOf),
    ...[lostChunks, ...gone].flatMap((ids) => [...eachChunkId(ids)]),
  ];
  const areListsWhole =
    absent.length < STORED_ABSENT_CHUNKS_MAX &&
    Object.keys(unreadable).length === 0 &&
    lacking.every((id) => isStored(id) || isOutsideLists(id));
  return ({ hash, isList }) => isStored(hash) && (areListsWhole || !isList);
}

export function hasNoHistory({ spans, strong, replaces }: Omit<SegmentHeader, 'absent'>): boolean {
  return spans.length === 0 && strong === null && replaces === undefined;
}

export function isCatalogue(segment: KnownSegment): boolean {
  return hasNoHistory(segment) && segment.chunks === '';
}

/**
 * The segments at the end of `own` that have only chunks, and so belong into the next catalogue.
 * They include those of an interrupted upload.
 */
export function uncataloguedSegments(own: readonly KnownSegment[]): readonly KnownSegment[] {
  const isOther = (each: KnownSegment): boolean =>
    !hasNoHistory(each) || !each.chunks || each.first !== each.last;
  return own.slice(own.findLastIndex(isOther) + 1).slice(-CATALOGUE_SEGMENTS_MAX);
}

export function catalogueOf(writer: string, listed: readonly KnownSegment[]): Segment {
  const segments = listed.map(({ first, size, chunks = '' }) => ({
    ...{ number: first, size },
    ids: fromHex(chunks),
  }));
  const frame = encodeCanonical(CATALOGUE.encode({ type: CATALOGUE_TYPE, writer, segments }));
  return { ...EMPTY_SEGMENT, frames: [{ time: 0n, frame }] };
}

/** The unread segments that follow another unread one after a gap of one number. */
export function likelyCatalogues(
  unread: readonly ListedSegment[],
  listed: readonly ListedSegment[],
): readonly ListedSegment[] {
  const endsOf = (parts: readonly ListedSegment[]): ReadonlySet<string> =>
    new Set(parts.map(({ writer, last }) => `${writer}/${last}`));
  const [unreadEnds, listedEnds] = [endsOf(unread), endsOf(listed)];
  return unread.filter(
    ({ writer, first, last }) =>
      isDeviceFolder(writer) &&
      first === last &&
      !listedEnds.has(`${writer}/${first - 1}`) &&
      unreadEnds.has(`${writer}/${first - 2}`),
  );
}

/**
 * The chunks that a catalogue names for segments in `unread`; null if `segment` is no catalogue. A
 * segment of another size isn't the one that the catalogue describes, and must be read.
 */
export function readCatalogue(
  { writer }: ListedSegment,
  { frames: [only, ...others], spans, replaces }: Segment,
  unread: readonly ListedSegment[],
): readonly (readonly [ListedSegment, ChunkIds])[] | null {
  if (only === undefined || others.length + spans.length > 0 || replaces !== undefined) return null;
  const catalogue = orNull(() => CATALOGUE.decode(decodeCanonical(only.frame)));
  if (catalogue?.type !== CATALOGUE_TYPE || catalogue.writer !== writer) return null;
  const byNumber = new Map(catalogue.segments.map((each) => [each.number, each]));
  return unread.flatMap((part) => {
    const entry = part.writer === writer && part.first === part.last && byNumber.get(part.first);
    if (!entry || entry.size !== part.size || entry.ids.byteLength % ID_BYTES !== 0) return [];
    return [[part, toHex(entry.ids)] as const];
  });
}
