/**
 * The file `tree/invalid`, which describes the snapshot. Earlier versions read only its first record,
 * and replace the file together with the snapshot.
 *
 *     record([length, [path…]])                       the snapshot's invalid entries
 *     record([[length, CRC-32, number, commit]…])     the snapshot, and the one before it
 *
 * The label is written before its snapshot, so after a crash it still describes the one on disk.
 */
import { asArray, decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import type { CommitId } from '../../core/model/ids.js';
import type { Storage } from '../../core/ports.js';

export const LABEL_PATH = 'tree/invalid';

/**
 * `lastRecord` is the number of the last journal record that the snapshot includes, and `lastCommit`
 * the last commit that those records have named. Earlier versions leave it out.
 */
export type SnapshotSummary = readonly [
  length: number,
  checksum: number,
  lastRecord: number,
  lastCommit: CommitId | null,
];

export interface SnapshotLabel {
  readonly length: number;
  readonly invalidPaths: readonly string[];
  /** Empty if an earlier version wrote the label. */
  readonly snapshots: readonly SnapshotSummary[];
}

export function summaryOf(
  storage: Storage,
  snapshot: Uint8Array,
  lastRecord: number,
  lastCommit: CommitId | null,
): SnapshotSummary {
  return [snapshot.length, storage.crc32(snapshot), lastRecord, lastCommit];
}

/** Null if the label is missing or damaged. */
export async function readLabel(storage: Storage): Promise<SnapshotLabel | null> {
  const bytes = (await storage.read(LABEL_PATH)) ?? new Uint8Array();
  const first = readRecord(bytes, 0, TREE_RECORD_BYTES_MAX);
  if (!first.ok) return null;
  const [length, paths] = asArray(decodeCanonical(first.payload, TREE_RECORD_BYTES_MAX), 'list', 2);
  const second = readRecord(bytes, first.next, TREE_RECORD_BYTES_MAX);
  const snapshots = second.ok ? asArray(decodeCanonical(second.payload), 'snapshots') : [];
  return {
    length: length as number,
    invalidPaths: paths as readonly string[],
    snapshots: snapshots as readonly SnapshotSummary[],
  };
}

export function writeLabel(storage: Storage, label: SnapshotLabel): Promise<void> {
  const records = [[label.length, label.invalidPaths], label.snapshots];
  return storage.replace(
    LABEL_PATH,
    Buffer.concat(records.map((record) => encodeRecord(encodeCanonical(record)))),
  );
}
