/**
 * Keeps snapshots of long scripts that a worker closed while they wait, so that they needn't replay
 * thousands of steps when they go on.
 */
import { hashHex } from '../../../core/model/crypto.js';
import { utf8 } from '../../../core/bytes.js';
import { SNAPSHOTS_BYTES_MAX } from '../limits.js';
import type { Recorded, Start } from '../types.js';

interface Kept {
  readonly bytes: Uint8Array;
  /** The number of records that the script has seen, and their hash. */
  readonly count: number;
  readonly seen: string;
}

export class SnapshotCache {
  /** By seed, which is another one for each job. The longest unused first. */
  private readonly kept = new Map<string, Kept>();
  private size = 0;

  keep({ seed }: Start, records: readonly Recorded[], bytes: Uint8Array): void {
    this.forget(seed);
    this.kept.set(seed, { bytes, count: records.length, seen: hashOf(records) });
    this.size += bytes.byteLength;
    for (const oldest of this.kept.keys()) {
      if (this.size <= SNAPSHOTS_BYTES_MAX) break;
      this.forget(oldest);
    }
  }

  /** Returns a start that goes on from the snapshot, if there is one of the same records. */
  shorten(start: Start): Start {
    const { seed, records } = start;
    const kept = this.kept.get(seed);
    if (kept === undefined || hashOf(records.slice(0, kept.count)) !== kept.seen) return start;
    return { ...start, records: records.slice(kept.count), snapshot: kept.bytes };
  }

  forget(seed: string): void {
    this.size -= this.kept.get(seed)?.bytes.byteLength ?? 0;
    this.kept.delete(seed);
  }
}

function hashOf(records: readonly Recorded[]): string {
  const facts = records.map(({ step, call, args, timeMs, result, error }) =>
    JSON.stringify([step, call, args, timeMs, result, error]),
  );
  return hashHex('wn/records/1', utf8(facts.join('\n')));
}
