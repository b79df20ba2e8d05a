/**
 * Seals a tail: writes it again in compressed blocks, reads these back and compares them, and only
 * then removes the tail. After a crash there is the tail, the sealed file, or both. All three cases
 * read the same, and sealing can be repeated. Needs the writer lock.
 */
import { equalBytes, startsWithBytes } from '../../core/bytes.js';
import { rethrowIfBug } from '../../core/errors.js';
import { readRecord } from '../../core/model/frame.js';
import type { Deflate, Path, Storage } from '../../core/ports.js';
import { encodeSealed, unseal, type UnsealResult } from './sealed.js';
import {
  readSegmentHeader,
  segmentPath,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
} from './segment.js';

export type SealResult =
  | {
      readonly kind: 'sealed';
      readonly file: Path;
      readonly before: number;
      readonly after: number;
    }
  /**
   * The tail is unchanged, because it has to be cut or repaired first or because the disk failed.
   */
  | { readonly kind: 'kept'; readonly file: Path; readonly offset: number; readonly what: string };

/**
 * Seals the tail that begins at seq `first`. Returns null if it holds no commits. If the copy in
 * `origin` has sealed the very same bytes, this takes its file instead of compressing them again.
 */
export async function sealTail(
  storage: Storage,
  deflate: Deflate,
  log: LogKey,
  first: number,
  origin: Storage | null = null,
): Promise<SealResult | null> {
  const tail = segmentPath(log, first, 'tail');
  const file = segmentPath(log, first, 'sealed');
  const stream = await storage.read(tail, 0, SEGMENT_STREAM_BYTES_MAX + 1);
  if (stream === null) return null;
  const { commits, end } = countIntactRecords(stream);
  const found = await readSealed(storage, deflate, file);
  // One that is here comes from a killed process, which may not have synced it.
  let ready = found !== null && holds(found, stream, end) ? found : null;
  if (ready === null) {
    if (end < stream.byteLength) return kept(tail, end, 'it ends in bytes that aren’t a commit');
    if (commits === 0) return null;
    if (found !== null && !startsWithBytes(stream, found.stream)) {
      return kept(tail, 0, 'it differs from its sealed form');
    }
    const theirs = origin && (await readSealed(origin, deflate, file).catch(asMissing));
    const isSame = theirs?.damage === null && theirs.commits === commits;
    if (isSame && equalBytes(theirs.stream, stream)) ready = theirs;
  }
  const bytes = ready?.file ?? (await encodeSealed(stream, commits, deflate));
  await storage.replace(file, bytes);
  const back = await readSealed(storage, deflate, file, ready);
  if (back === null || !holds(back, stream, end)) {
    await storage.remove(file);
    return kept(tail, 0, 'its sealed form can’t be read back');
  }
  await storage.remove(tail);
  return { kind: 'sealed', file, before: stream.byteLength, after: bytes.byteLength };
}

function kept(file: Path, offset: number, what: string): SealResult {
  return { kind: 'kept', file, offset, what };
}

/**
 * Checks that a sealed file is intact and holds every commit of a tail, whose commits end at `end`.
 */
function holds(sealed: UnsealResult, tail: Uint8Array, end: number): boolean {
  if (sealed.damage !== null || sealed.stream.byteLength < tail.byteLength) return false;
  return startsWithBytes(sealed.stream, tail.subarray(0, end));
}

/** Counts intact records from the stream's start, and returns where they end. */
export function countIntactRecords(stream: Uint8Array): { commits: number; end: number } {
  const header = readSegmentHeader(stream);
  if (header === null) return { commits: 0, end: 0 };
  let commits = 0;
  let end = header.next;
  for (;;) {
    const record = readRecord(stream, end);
    if (!record.ok) return { commits, end };
    commits += 1;
    end = record.next;
  }
}

function asMissing(error: unknown): null {
  rethrowIfBug(error);
  return null;
}

type SealedFile = UnsealResult & { readonly file: Uint8Array };

/** Returns `known` if the file has its bytes. */
async function readSealed(
  storage: Storage,
  deflate: Deflate,
  file: Path,
  known: SealedFile | null = null,
): Promise<SealedFile | null> {
  const bytes = await storage.read(file, 0, 2 * SEGMENT_STREAM_BYTES_MAX);
  if (bytes === null) return null;
  return known && equalBytes(bytes, known.file)
    ? known
    : { ...unseal(bytes, deflate), file: bytes };
}
