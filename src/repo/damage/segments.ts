/** Compares the segments on disk with what the index knows of them. */
import { startsWithBytes } from '../../core/bytes.js';
import { lowerBound } from '../../core/collections.js';
import { orNull, unlessBadSector } from '../../core/errors.js';
import { decodePayload, readRecord } from '../../core/model/frame.js';
import type { LogId } from '../../core/model/ids.js';
import type { Path } from '../../core/ports.js';
import type { History } from '../history/history.js';
import type { LogScanPorts } from '../log/scan.js';
import { countIntactRecords } from '../log/seal.js';
import { unseal } from '../log/sealed.js';
import { encodeSegmentHeader, segmentPath, SEGMENT_STREAM_BYTES_MAX } from '../log/segment.js';

/** The seqs that one segment holds, according to the index. */
export interface IndexedSegment {
  readonly log: LogId;
  readonly first: number;
  readonly last: number;
}

/** Null if the index knows no segment that begins there. */
export function segmentAt(history: History, log: LogId, first: number): IndexedSegment | null {
  const stored = (history.log(log)?.stored.seq ?? -1) + 1 - first;
  const isInside = (at: number): boolean =>
    history.record({ log, seq: first + at })?.position.segment === first;
  const count = lowerBound(Math.max(0, stored), isInside);
  return count === 0 ? null : { log, first, last: first + count - 1 };
}

/** All segments that the index knows, each under the path that it has as a tail. */
export function indexedSegments(history: History): ReadonlyMap<Path, IndexedSegment> {
  const segments = new Map<Path, IndexedSegment>();
  for (const record of history.allLogs()) {
    const log = history.logIdOf(record);
    let range = segmentAt(history, log, record.firstSeq);
    for (; range !== null; range = segmentAt(history, log, range.last + 1))
      segments.set(segmentPath(record, range.first, 'tail'), range);
  }
  return segments;
}

/** Reads a segment from disk, past all caches, and checks its checksums and its last commit. */
export function checkSegment(
  { history, ports }: { readonly history: History; readonly ports: LogScanPorts },
  { log, first, last }: IndexedSegment,
): { readonly isIntact: boolean; readonly bytes: number } {
  const place = history.place({ log, seq: first });
  const read = (form: 'tail' | 'sealed'): Uint8Array | null =>
    unlessBadSector(() =>
      ports.storage.readSync(segmentPath(place, first, form), 0, 2 * SEGMENT_STREAM_BYTES_MAX),
    );
  // In this order, because another process may be sealing the tail.
  const [tail, sealed] = [read('tail'), read('sealed')];
  const { stream, damage } =
    sealed === null ? { stream: tail, damage: null } : unseal(sealed, ports.deflate);
  if (stream === null || damage !== null) return { isIntact: false, bytes: 0 };
  const { id, position } = history.record({ log, seq: last })!;
  const end = readRecord(stream, position.offset);
  const lastPlace = history.place({ log, seq: last });
  const isIntact =
    startsWithBytes(stream, encodeSegmentHeader(place)) &&
    countIntactRecords(stream).commits > last - first &&
    end.ok &&
    orNull(() => decodePayload(end.payload, lastPlace).id) === id;
  return { isIntact, bytes: stream.byteLength };
}
