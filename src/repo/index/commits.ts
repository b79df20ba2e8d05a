/**
 * The commits of each log by seq. Records have a fixed length, and each index entry holds sixteen
 * of them, so that a group of commits costs few writes. `history.ts` interprets the records.
 */
import {
  COMMIT_RECORD_BYTES,
  decodeCommitRecord,
  encodeCommitRecord,
  hasCommitRecordAt,
  isVoidRecordAt,
  type CommitRecord,
  type LogNumber,
} from './records.js';
import { key, seqOfKey, type Key, type Tables } from './tables.js';

/** Records in each block. Four blocks fill a node of the index. */
const BLOCK_COMMITS = 16;
const BLOCK_BYTES = BLOCK_COMMITS * COMMIT_RECORD_BYTES;

/** Null if the commit isn't stored here. */
export function commitRecord(tables: Tables, log: LogNumber, seq: number): CommitRecord | null {
  const block = tables.get(key.commits(log, firstOfBlock(seq)));
  return block === undefined ? null : recordIn(block, seq);
}

export function putCommitRecord(
  tables: Tables,
  log: LogNumber,
  seq: number,
  record: CommitRecord,
): void {
  const at = key.commits(log, firstOfBlock(seq));
  const [block, isVoid] = [writableBlock(tables, at), record.state === 'dead'];
  if (isVoid !== isVoidRecordAt(block, offsetOf(seq)))
    tables.setFlag(key.voidCommit(log, seq), isVoid);
  encodeCommitRecord(record, block, offsetOf(seq));
}

/**
 * Returns a block that the caller may modify: the one in the overlay, or else a copy of the stored
 * block, which it puts there.
 */
function writableBlock(tables: Tables, at: Key): Buffer {
  const unwritten = tables.unwritten(at);
  if (unwritten instanceof Buffer) return unwritten;
  const block = Buffer.alloc(BLOCK_BYTES);
  const stored = tables.get(at);
  if (stored !== undefined) block.set(stored);
  tables.put(at, block);
  return block;
}

/** Stored commits of one log from `from` to `to`, inclusive, in ascending order. */
export function* commitRecords(
  tables: Tables,
  log: LogNumber,
  from: number,
  to: number,
): Iterable<readonly [seq: number, record: CommitRecord]> {
  const blocks = tables.from(key.commitsOf(log), key.commits(log, firstOfBlock(from)));
  for (const [at, block] of blocks) {
    const first = seqOfKey(at);
    for (let seq = Math.max(from, first); seq < first + BLOCK_COMMITS; seq++) {
      if (seq > to) return;
      const record = recordIn(block, seq);
      if (record !== null) yield [seq, record];
    }
  }
}

function recordIn(block: Uint8Array, seq: number): CommitRecord | null {
  const offset = offsetOf(seq);
  return hasCommitRecordAt(block, offset) ? decodeCommitRecord(block, offset) : null;
}

function firstOfBlock(seq: number): number {
  return seq - (seq % BLOCK_COMMITS);
}

function offsetOf(seq: number): number {
  return (seq % BLOCK_COMMITS) * COMMIT_RECORD_BYTES;
}
