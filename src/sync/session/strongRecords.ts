/** Packs records of the strong log into messages, for sessions, bundles and storages. */
import { concat } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { STRONG_RECEIVED_BYTES_MAX, SYNC_FRAME_BYTES_MAX } from '../../core/limits.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { encodeMessage, type MessageOf } from './frames.js';
import type { StrongLogStore } from './store.js';

/** Upper bound of the bytes that a RECORDS message adds. */
const OVERHEAD_BYTES = 32;

/** Joins frames into records of at most `STRONG_RECEIVED_BYTES_MAX`. */
export class StrongRecordAssembler {
  private parts: Uint8Array[] = [];
  private bytes = 0;

  /** Returns null before the last part. Throws `invalid`. */
  add({ bytes, last }: MessageOf<'records' | 'branch'>): readonly Uint8Array[] | null {
    this.bytes += bytes.byteLength;
    if (this.bytes > STRONG_RECEIVED_BYTES_MAX) throw new WnError('invalid', 'too many records');
    this.parts.push(bytes);
    if (!last) return null;
    const whole = concat(this.parts);
    this.parts = [];
    this.bytes = 0;
    return recordsIn(whole);
  }
}

function recordsIn(bytes: Uint8Array): readonly Uint8Array[] {
  const records: Uint8Array[] = [];
  for (let at = 0; at < bytes.byteLength;) {
    const read = readRecord(bytes, at);
    if (!read.ok) throw new WnError('invalid', 'records that can’t be read');
    records.push(read.payload);
    at = read.next;
  }
  return records;
}

/**
 * Reads the strong log after an entry, up to its current end; it may grow meanwhile. `upTo` is the
 * last entry of each batch.
 */
export async function* readStrongLogFrames(
  strong: StrongLogStore | undefined,
  after: number,
): AsyncGenerator<{ readonly frame: Uint8Array; readonly upTo: number }> {
  const end = strong?.index() ?? 0;
  for (let at = after; strong !== undefined && at < end;) {
    const { records, upTo } = await strong.read(at);
    if (records.length === 0) return;
    for (const frame of encodeRecordFrames(at, records)) yield { frame, upTo };
    at = upTo;
  }
}

/** Yields the frames for the records after entry `after`. Without records, yields one empty frame. */
export function* encodeRecordFrames(
  after: number,
  records: readonly Uint8Array[],
  type: 'records' | 'branch' = 'records',
): Generator<Uint8Array, void, undefined> {
  const bytes = concat(records.map(encodeRecord));
  const step = SYNC_FRAME_BYTES_MAX - OVERHEAD_BYTES;
  for (let at = 0; at === 0 || at < bytes.byteLength; at += step) {
    const last = at + step >= bytes.byteLength;
    yield encodeMessage({ type, after, last, bytes: bytes.subarray(at, at + step) });
  }
}
