/**
 * Earlier records of a worknode with many writes, such as a page that each build replaces. A view of
 * the past begins at one of them, and not at the worknode's first op. Their gaps grow with their age,
 * so few are kept, and going back costs in proportion to the distance.
 *
 * A checkpoint is the fold of exactly the ops up to its stamp `updated`. So an op that arrives late
 * removes the checkpoints after it.
 *
 *   row = `updated`, record
 */
import { concat, fromHex, toHex } from '../../core/bytes.js';
import { stamp, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { History } from '../history/history.js';
import { key, type Key, type Tables } from '../index/tables.js';
import { newestOpRefsOfNode, type NodeOpRef } from '../index/touches.js';
import { decodeNode, EMPTY_NODE, encodeNode, newestOpsOf, type NodeRecord } from './node.js';

const REWRITES_PER_CHECKPOINT = 4;
/** Passing over so few later ops costs less than finding where the history ends. */
const LATER_REWRITES_READ_MAX = 16;
const STAMP_BYTES = 24;

export interface EndedHistory {
  /** No op of the history is later. Finding this time reads a record for each log. */
  readonly endTime: bigint;
}

interface ResumedRecord {
  readonly record: NodeRecord;
  /** The ops that the record lacks, oldest first. */
  readonly rest: readonly NodeOpRef[];
}

export class RecordCheckpoints {
  private readonly tables: Tables;
  /** By `rewrites`. A long fold drops most of them again, so only `save` encodes them. */
  private readonly unsaved = new Map<NodeId, Map<number, NodeRecord>>();

  constructor(private readonly history: History) {
    this.tables = history.tables;
  }

  /** Call it for each new op, with the worknode's records around it. */
  noteOp(id: NodeId, at: Stamp, before: NodeRecord, after: NodeRecord): void {
    const { rewrites, strong, created } = after;
    if (rewrites < REWRITES_PER_CHECKPOINT && strong === null) return;
    if (before.updated !== null && at <= before.updated) this.forget(id, at);
    if (rewrites === before.rewrites || rewrites % REWRITES_PER_CHECKPOINT !== 0) return;
    // The strong log can change what earlier ops mean, and a folder's place depends on other folders.
    if (strong !== null || created?.type === 'folder') return;
    const unsaved = this.unsaved.getOrInsertComputed(id, () => new Map()).set(rewrites, after);
    // Of the checkpoints whose numbers have the same lowest bit, only the newest stays.
    const number = rewrites / REWRITES_PER_CHECKPOINT;
    const replaced = rewrites - 2 * (number & -number) * REWRITES_PER_CHECKPOINT;
    if (replaced > 0 && !unsaved.delete(replaced))
      this.tables.remove(key.recordCheckpoint(id, replaced));
  }

  /** Removes the checkpoints from a stamp on. Remove all if the verdict on one of the ops changes. */
  forget(id: NodeId, from: Stamp = ''): void {
    const unsaved = this.unsaved.get(id);
    for (const [rewrites, { updated }] of unsaved ?? [])
      if (updated! >= from) unsaved!.delete(rewrites);
    for (const [row, bytes] of this.tables.prefix(prefixOf(id), { reverse: true })) {
      if (toHex(bytes.subarray(0, STAMP_BYTES)) < from) break;
      this.tables.remove(row);
    }
  }

  save(): void {
    for (const [id, records] of this.unsaved) {
      for (const [rewrites, record] of records) {
        const row = concat([fromHex(record.updated!), encodeNode(record)]);
        this.tables.put(key.recordCheckpoint(id, rewrites), row);
      }
    }
    this.unsaved.clear();
  }

  /** Drops what isn't saved. */
  refresh(): void {
    this.unsaved.clear();
  }

  /**
   * Begins at the newest checkpoint that the history includes. Null if the worknode has few writes, or
   * if its text has ops since that checkpoint, because a text has checkpoints of its own.
   */
  resume(id: NodeId, present: NodeRecord, past: EndedHistory): ResumedRecord | null {
    if (present.rewrites < REWRITES_PER_CHECKPOINT || present.strong !== null) return null;
    const record = this.newestIncluded(id);
    if (record.document?.size !== present.document?.size) return null;
    const isFar = present.rewrites - record.rewrites > LATER_REWRITES_READ_MAX;
    const rest = this.opsAfter(id, record.updated, isFar ? past.endTime : undefined);
    return rest.some(({ isText }) => isText) ? null : { record, rest };
  }

  private newestIncluded(id: NodeId): NodeRecord {
    for (const [, bytes] of this.tables.prefix(prefixOf(id), { reverse: true })) {
      const record = decodeNode(bytes.subarray(STAMP_BYTES));
      if (newestOpsOf(record).every((ref) => this.history.record(ref) !== null)) return record;
    }
    return EMPTY_NODE;
  }

  private opsAfter(id: NodeId, last: Stamp | null, upTo?: bigint): readonly NodeOpRef[] {
    const [found, time] = [[] as NodeOpRef[], last === null ? -1n : stampTime(last)];
    for (const touch of newestOpRefsOfNode(this.tables, id, upTo)) {
      if (touch.time < time) break;
      if (touch.time > time || stamp(time, this.history.logOfNumber(touch.log)) > last!)
        found.push(touch);
    }
    return found.reverse();
  }
}

function prefixOf(id: NodeId): Key {
  return key.table('recordCheckpoint') + id;
}
