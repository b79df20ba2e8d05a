/**
 * Earlier records of a worknode with many writes, such as a page that each build replaces. A view of
 * the past begins at one of them, and not at the worknode's first op. Their gaps grow with their age,
 * so few are kept, and going back costs in proportion to the distance.
 *
 * A checkpoint is the fold of exactly the ops up to its stamp `updated`. So an op that arrives late
 * removes the checkpoints after it.
 */
import { stamp, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { History } from '../history/history.js';
import { key, type Key, type Tables } from '../index/tables.js';
import { newestOpRefsOfNode, type NodeOpRef } from '../index/touches.js';
import { decodeNode, encodeNode, newestOpsOf, type NodeRecord } from './node.js';

const WRITES_PER_CHECKPOINT = 4;
/** Most files never get this many writes, and so need no rows. */
const FIRST_CHECKPOINT_WRITES = 8;

interface ResumedRecord {
  readonly record: NodeRecord;
  /** The ops that the record lacks, oldest first. */
  readonly rest: readonly NodeOpRef[];
}

export class RecordCheckpoints {
  private readonly tables: Tables;

  constructor(private readonly history: History) {
    this.tables = history.tables;
  }

  /** Call it for each new op, with the worknode's records around it. */
  noteOp(id: NodeId, at: Stamp, before: NodeRecord, after: NodeRecord): void {
    const { writes } = after;
    if (writes < FIRST_CHECKPOINT_WRITES) return;
    if (before.updated !== null && at <= before.updated) this.forgetFrom(id, at);
    if (writes === before.writes || writes % WRITES_PER_CHECKPOINT !== 0) return;
    // The strong log can change what earlier ops mean, and a folder's place depends on other folders.
    if (after.strong !== null || after.created?.type === 'folder') return;
    this.tables.put(key.recordCheckpoint(id, writes), encodeNode(after));
    // Of the numbers with the same lowest bit, only the newest stays.
    const count = writes / WRITES_PER_CHECKPOINT;
    const replaced = writes - 2 * (count & -count) * WRITES_PER_CHECKPOINT;
    if (replaced >= FIRST_CHECKPOINT_WRITES) this.tables.remove(key.recordCheckpoint(id, replaced));
  }

  /** Call it if the verdict on one of the worknode's ops changes. */
  forget(id: NodeId): void {
    this.tables.removeAll(prefixOf(id));
  }

  private forgetFrom(id: NodeId, at: Stamp): void {
    for (const [row, bytes] of [...this.tables.prefix(prefixOf(id))])
      if (decodeNode(bytes).updated! >= at) this.tables.remove(row);
  }

  /**
   * The newest checkpoint that the history includes. Null if there is none, or if the worknode's text
   * has ops since, because a text has checkpoints of its own.
   */
  resume(id: NodeId, present: NodeRecord): ResumedRecord | null {
    if (present.writes < FIRST_CHECKPOINT_WRITES || present.strong !== null) return null;
    for (const [, bytes] of this.tables.prefix(prefixOf(id), { reverse: true })) {
      const record = decodeNode(bytes);
      if (record.document?.size !== present.document?.size) return null;
      if (newestOpsOf(record).some((ref) => this.history.record(ref) === null)) continue;
      const rest = this.opsAfter(id, record.updated!);
      return rest.some(({ isText }) => isText) ? null : { record, rest };
    }
    return null;
  }

  private opsAfter(id: NodeId, last: Stamp): readonly NodeOpRef[] {
    const [found, time] = [[] as NodeOpRef[], stampTime(last)];
    for (const touch of newestOpRefsOfNode(this.tables, id)) {
      if (touch.time < time) break;
      if (touch.time > time || stamp(time, this.history.logOfNumber(touch.log)) > last)
        found.push(touch);
    }
    return found.reverse();
  }
}

function prefixOf(id: NodeId): Key {
  return key.table('recordCheckpoint') + id;
}
