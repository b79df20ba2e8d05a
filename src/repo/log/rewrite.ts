/**
 * Replaces several segments as one step. The new streams are first written to a single file. Each
 * rebuild of the index begins by installing that file, so a crash leaves the old logs or the new ones.
 *
 *   new-segments = record(stream)…        a stream without commits removes its segment
 */
import { concat } from '../../core/bytes.js';
import { encodeRecord, readRecord, type FramePosition } from '../../core/model/frame.js';
import type { Storage } from '../../core/ports.js';
import { AppendBuffer } from './append.js';
import { damage } from './records.js';
import {
  readSegmentHeader,
  SEGMENT_STREAM_BYTES_MAX,
  segmentPath,
  type RecordPosition,
} from './segment.js';

const STAGED = 'new-segments';

/** A commit's payload, and the place that it was encoded for. */
export interface PlacedPayload {
  readonly place: FramePosition;
  readonly payload: Uint8Array;
}

/** Lays out the commits of one segment. It becomes several if they make it too long. */
export function layOutSegment(commits: readonly PlacedPayload[]): {
  readonly streams: readonly Uint8Array[];
  readonly positions: readonly RecordPosition[];
} {
  const start = commits[0]!.place;
  const buffer = new AppendBuffer(start, { segment: start.seq, offset: 0 });
  const positions = commits.map(({ payload, place }) => buffer.add(payload, place));
  const streams: Uint8Array[] = [];
  for (let part; (part = buffer.next()) !== null; buffer.written()) streams.push(part.bytes);
  return { streams, positions };
}

/** Durable once resolved. The index must be rebuilt next, under the same lock. */
export function stageSegments(storage: Storage, streams: readonly Uint8Array[]): Promise<void> {
  return storage.replace(STAGED, concat(streams.map(encodeRecord)));
}

/** Installs the staged segments as tails, if there are any. May be repeated. Throws `damage`. */
export async function installStagedSegments(storage: Storage): Promise<void> {
  const staged = await storage.read(STAGED);
  if (staged === null) return;
  for (let at = 0; at < staged.byteLength;) {
    const record = readRecord(staged, at, SEGMENT_STREAM_BYTES_MAX);
    const header = record.ok ? readSegmentHeader(record.payload) : null;
    if (!record.ok || header === null) throw damage(STAGED, at, 'a segment is damaged');
    const { place, next } = header;
    const tail = segmentPath(place, place.seq, 'tail');
    if (next === record.payload.byteLength) await storage.remove(tail);
    else await storage.replace(tail, record.payload);
    await storage.remove(segmentPath(place, place.seq, 'sealed'));
    at = record.next;
  }
  await storage.remove(STAGED);
}
