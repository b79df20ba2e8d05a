/**
 * Keeps snapshots of long scripts that a worker closed while they wait, so that they needn't replay
 * thousands of steps when they resume.
 */
import { hashHex } from '../../../core/model/crypto.js';
import { utf8 } from '../../../core/bytes.js';
import type { RecordedStep, ExecutionInput } from '../engine.js';

/** The limit for the total size of a worker's snapshots. Each has about 150 KiB. */
const SNAPSHOTS_BYTES_MAX = 32 * 2 ** 20;

interface CachedSnapshot {
  readonly bytes: Uint8Array;
  /** The number of records that the script has seen, and their hash. */
  readonly count: number;
  readonly recordsHash: string;
}

export class SnapshotCache {
  /** By seed, which differs for each attempt of a job. The oldest first. */
  private readonly snapshots = new Map<string, CachedSnapshot>();
  private size = 0;

  put({ seed }: ExecutionInput, records: readonly RecordedStep[], bytes: Uint8Array): void {
    this.forget(seed);
    this.snapshots.set(seed, { bytes, count: records.length, recordsHash: hashOf(records) });
    this.size += bytes.byteLength;
    for (const oldest of this.snapshots.keys()) {
      if (this.size <= SNAPSHOTS_BYTES_MAX) break;
      this.forget(oldest);
    }
  }

  /**
   * Adds the cached snapshot to `start` if it matches the first records, and drops those records.
   */
  withSnapshot(start: ExecutionInput): ExecutionInput {
    const { seed, records } = start;
    const cached = this.snapshots.get(seed);
    if (cached === undefined) return start;
    if (hashOf(records.slice(0, cached.count)) !== cached.recordsHash) return start;
    return { ...start, records: records.slice(cached.count), snapshot: cached.bytes };
  }

  forget(seed: string): void {
    this.size -= this.snapshots.get(seed)?.bytes.byteLength ?? 0;
    this.snapshots.delete(seed);
  }
}

function hashOf(records: readonly RecordedStep[]): string {
  const facts = records.map(({ step, call, args, timeMs, result, error, masked }) =>
    JSON.stringify([step, call, args, timeMs, result, error, masked]),
  );
  return hashHex('wn/records/1', utf8(facts.join('\n')));
}
