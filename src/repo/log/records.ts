/**
 * Reads single records by position, synchronously, because the fold doesn't yield. Caches recently
 * read blocks up to a limit, and verifies each record's checksum on every read. Another process may
 * append to or cut a cached tail. So a record that looks damaged is read again from disk.
 */
import { setBounded } from '../../core/collections.js';
import { hasCode, isBadSector, orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { readRecord } from '../../core/model/frame.js';
import {
  BLOCK_CACHE_BYTES,
  SEALED_BLOCK_BYTES,
  SEALED_HEAD_BYTES_MAX,
  SEALED_HEADS_CACHED_MAX,
} from '../../core/limits.js';
import { say } from '../../core/phrase.js';
import type { Deflate, Path, Storage } from '../../core/ports.js';
import { inflateBlock, readSealedSegmentHeader, type SealedSegmentHeader } from './sealed.js';
import {
  segmentPath,
  SEGMENT_STREAM_BYTES_MAX,
  type LogKey,
  type RecordPosition,
} from './segment.js';

const NONE = new Uint8Array(0);

export class RecordReader {
  /** Keyed by the sealed file's path and the block's number. Least recently used first. */
  private readonly blocks = new Map<string, Uint8Array>();
  private blockBytes = 0;
  private readonly heads = new Map<Path, SealedSegmentHeader>();

  constructor(
    private readonly storage: Storage,
    private readonly deflate: Deflate,
    private readonly onDamage: (file: Path) => void,
  ) {}

  /** A copy of the payload at `position`. Throws `damage`. */
  payload(log: LogKey, position: RecordPosition): Uint8Array {
    try {
      return this.readOrReload(log, position);
    } catch (error) {
      if (isBadSector(error) || hasCode(error, 'damage'))
        this.onDamage(segmentPath(log, position.segment, 'tail'));
      throw error;
    }
  }

  private readOrReload(log: LogKey, position: RecordPosition): Uint8Array {
    try {
      return this.read(log, position);
    } catch (error) {
      const sealed = segmentPath(log, position.segment, 'sealed');
      const isSealed = this.storage.readSync(sealed, 0, 1) !== null;
      if (!this.forget(log, position.segment) && !isSealed) throw error;
      if (isSealed) this.head(sealed); // read the sealed file from now on, even if its tail still exists
      return this.read(log, position);
    }
  }

  /**
   * Payloads of several records. Reads adjacent records together. The payloads may be views of
   * cached memory. Throws `damage`.
   */
  payloads(log: LogKey, positions: readonly RecordPosition[]): readonly Uint8Array[] {
    return stretchesOf(positions).flatMap((stretch) => this.stretch(log, stretch));
  }

  private stretch(log: LogKey, positions: readonly RecordPosition[]): readonly Uint8Array[] {
    const bytes = this.whole(log, positions);
    const [start] = positions;
    return positions.map((position) => {
      const at = position.offset - (start?.offset ?? 0);
      const record = bytes === null ? null : readRecord(bytes, at);
      // Reading the record alone reports the exact damage, or finds the segment that was just
      // sealed.
      const isGood = record?.ok === true && record.next === at + position.length;
      return isGood ? record.payload : this.payload(log, position);
    });
  }

  /** The stream's bytes from the first to the last position. Null if some are damaged. */
  whole(log: LogKey, positions: readonly RecordPosition[]): Uint8Array | null {
    const [first, last] = [positions[0], positions.at(-1)];
    const end = last === undefined ? Infinity : last.offset + last.length;
    if (first === undefined || end > SEGMENT_STREAM_BYTES_MAX) return null;
    return orNull(() => this.range(log, { ...first, length: end - first.offset }));
  }

  /** Clears the cache for a segment. Returns false if nothing was cached. */
  forget(log: LogKey, segment: number): boolean {
    const file = segmentPath(log, segment, 'sealed');
    let found = this.heads.delete(file);
    for (const name of this.blocks.keys()) {
      if (!name.startsWith(file)) continue;
      this.takeBlock(name);
      found = true;
    }
    return found;
  }

  forgetTails(): void {
    for (const name of this.blocks.keys())
      if (!this.heads.has(name.slice(0, name.lastIndexOf('/')))) this.takeBlock(name);
  }

  /** Removes a block from the cache. */
  private takeBlock(name: string): Uint8Array {
    const block = this.blocks.get(name) ?? NONE;
    this.blocks.delete(name);
    this.blockBytes -= block.byteLength;
    return block;
  }

  private read(log: LogKey, position: RecordPosition): Uint8Array {
    const inBounds = position.offset + position.length <= SEGMENT_STREAM_BYTES_MAX;
    const record = readRecord(inBounds ? this.range(log, position) : NONE, 0);
    if (!record.ok || record.next !== position.length) {
      const form = this.heads.has(segmentPath(log, position.segment, 'sealed')) ? 'sealed' : 'tail';
      const file = segmentPath(log, position.segment, form);
      throw damage(file, form === 'tail' ? position.offset : 0, 'a commit is damaged');
    }
    return Buffer.from(record.payload);
  }

  /** The stream's bytes at `position`, or fewer at its end. */
  private range(log: LogKey, { segment, offset, length }: RecordPosition): Uint8Array {
    const file = segmentPath(log, segment, 'sealed');
    const end = offset + length;
    const parts: Uint8Array[] = [];
    for (let at = offset; at < end;) {
      const index = Math.floor(at / SEALED_BLOCK_BYTES);
      const start = index * SEALED_BLOCK_BYTES;
      const wanted = Math.min(end - start, SEALED_BLOCK_BYTES);
      const block = this.block(log, segment, file, index, wanted);
      parts.push(block.subarray(at - start, wanted));
      at = start + wanted;
    }
    const [only] = parts;
    return parts.length === 1 && only !== undefined ? only : Buffer.concat(parts);
  }

  /** A block of the stream, with at least its first `wanted` bytes if it has them. */
  private block(
    log: LogKey,
    segment: number,
    sealedFile: Path,
    index: number,
    wanted: number,
  ): Uint8Array {
    const name = `${sealedFile}/${index}`;
    const kept = this.takeBlock(name);
    const block = kept.byteLength >= wanted ? kept : this.load(log, segment, sealedFile, index);
    if (block.byteLength === 0) return block;
    this.blocks.set(name, block);
    this.blockBytes += block.byteLength;
    while (this.blockBytes > BLOCK_CACHE_BYTES) this.takeBlock(this.blocks.keys().next().value!);
    return block;
  }

  private load(log: LogKey, segment: number, sealedFile: Path, index: number): Uint8Array {
    const start = index * SEALED_BLOCK_BYTES;
    if (!this.heads.has(sealedFile)) {
      const tail = segmentPath(log, segment, 'tail');
      const bytes = this.storage.readSync(tail, start, start + SEALED_BLOCK_BYTES);
      if (bytes !== null) return bytes;
    }
    const block = this.head(sealedFile).blocks[index];
    if (block === undefined) throw damage(sealedFile, 0, 'the segment lost commits');
    const end = block.offset + block.bytes;
    const deflated = this.storage.readSync(sealedFile, block.offset, end);
    const bytes = deflated === null ? null : inflateBlock(block, deflated, this.deflate);
    if (bytes === null) throw damage(sealedFile, block.offset, 'a block is damaged');
    return bytes;
  }

  private head(file: Path): SealedSegmentHeader {
    const kept = this.heads.get(file);
    if (kept !== undefined) return kept;
    const start = this.storage.readSync(file, 0, SEALED_HEAD_BYTES_MAX);
    if (start === null) throw damage(file, 0, 'the segment is missing');
    const head = readSealedSegmentHeader(start);
    if (head === null) throw damage(file, 0, 'the head of the sealed segment is damaged');
    setBounded(this.heads, file, head, SEALED_HEADS_CACHED_MAX);
    return head;
  }
}

/** Groups the records that are adjacent within one segment. */
function stretchesOf(positions: readonly RecordPosition[]): readonly RecordPosition[][] {
  const stretches: RecordPosition[][] = [];
  for (const next of positions) {
    const last = stretches.at(-1)?.at(-1);
    const follows = last?.segment === next.segment && last.offset + last.length === next.offset;
    if (follows) stretches.at(-1)!.push(next);
    else stretches.push([next]);
  }
  return stretches;
}

/** For a reader that has met damage in a log or chunk. */
export const DAMAGE_HINT = say`run ${wn('sync')} with a copy that has the data, then this command again; for details: ${wn('fsck')}`;

export function damage(file: Path, offset: number, what: string, hint = DAMAGE_HINT): WnError {
  const message = `${file} at byte ${offset}: ${what}; nothing else was touched`;
  return new WnError('damage', message, { hint, details: { file, offset } });
}
