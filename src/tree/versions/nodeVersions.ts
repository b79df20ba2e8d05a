/** The commits on one worknode, and its record at any moment. */
import { lowerBound } from '../../core/collections.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { StrongChange } from '../../core/model/strong.js';
import { newerPlacement } from '../../crdt/tree.js';
import {
  applyStrongChanges,
  copyNodeWith,
  EMPTY_NODE,
  fieldsWith,
  initialState,
  liveOpsAmong,
  ordinaryWriteCounts,
  type NodeOp,
  type NodeRecord,
} from '../../repo/fold/api.js';
import { commitKey, includes, type CommitRef, type Frontier } from '../../repo/history/api.js';
import type { NodeOpRef } from '../../repo/indexQueries.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { strongIndexAt, type Moment } from '../../repo/past/api.js';
import { isWriteEffect } from '../../repo/strong/api.js';
import { DocumentVersions } from './documentVersions.js';
import type { OldMerges } from './oldMerges.js';

export class NodeVersions {
  readonly present: NodeRecord;
  readonly document: DocumentVersions;
  /** The live ops other than text ops, oldest first. */
  private readonly ops: readonly NodeOp[];
  private opsByCommit: ReadonlyMap<string, readonly NodeOp[]> | undefined;
  private readonly touches: ReadonlyMap<LogId, readonly NodeOpRef[]>;
  /** Element n is the record after n strong writes, without ordinary ops. */
  private readonly strongRecords: NodeRecord[];
  /** Element n is the record after n of `ops`, for the strong writes that were last asked for. */
  private records: NodeRecord[] = [];
  /** The entries of the strong log that wrote to the worknode, oldest first. */
  private readonly strongWrites: StrongChange[] = [];

  constructor(
    private readonly replica: ReplicaState,
    private readonly node: NodeId,
    oldMerges: OldMerges | null,
  ) {
    const all = replica.index.opRefs(node);
    const byKind = Map.groupBy(all, ({ isText }) => isText);
    this.present = replica.fold.node(node);
    this.strongRecords = [this.withCreation(EMPTY_NODE)];
    const edits = byKind.get(true) ?? [];
    this.document = new DocumentVersions(replica, node, this.present, edits, oldMerges);
    const others = (byKind.get(false) ?? []).filter(({ isTimes }) => isTimes !== true);
    this.ops = [...liveOpsAmong(replica, others)];
    const byLog = [...Map.groupBy(all, ({ log }) => log)];
    this.touches = new Map(byLog.map(([log, refs]) => [replica.history.logOfNumber(log), refs]));
    for (const change of this.present.strong === null ? [] : replica.strong.history.changesOf(node))
      if (change.effects.some(isWriteEffect)) this.strongWrites.push(change);
  }

  /** A commit's live ops on the worknode, other than text ops. */
  otherOpsIn(ref: CommitRef): readonly NodeOp[] {
    this.opsByCommit ??= Map.groupBy(this.ops, (op) => commitKey(op.ref));
    return this.opsByCommit.get(commitKey(ref)) ?? [];
  }

  /** The newest live commit on the worknode in each log. */
  newestCommits(frontier: Frontier): readonly CommitRef[] {
    return [...this.touches].flatMap(([log, touches]) => {
      const last = frontier.get(log) ?? -1;
      for (let end = lowerBound(touches.length, (at) => touches[at]!.seq <= last); end > 0; end--) {
        const ref = { log, seq: touches[end - 1]!.seq };
        if (this.replica.history.record(ref)?.state === 'live') return [ref];
      }
      return [];
    });
  }

  /** The strong writes that a moment includes, oldest first. */
  strongWritesAt(moment: Moment): readonly StrongChange[] {
    const last = this.strongWrites.length === 0 ? 0 : strongIndexAt(this.replica, moment);
    return this.strongWrites.filter(({ index }) => index <= last);
  }

  /** Has the place, fields and deletes of that moment. `document` has the text. */
  recordAt(moment: Moment): NodeRecord {
    const start = this.strongRecord(this.strongWritesAt(moment).length);
    if (this.records[0] !== start) this.records = [start];
    let [record, isPrefix] = [start, true];
    for (const [at, op] of this.ops.entries()) {
      if (!includes(moment.frontier, op.ref)) isPrefix = false;
      else if (isPrefix) record = this.records[at + 1] ??= this.withOp(record, op);
      else record = this.withOp(record, op);
    }
    const isDelete = ({ log, seq }: CommitRef): boolean =>
      record.deletes.some((one) => one.log === log && one.seq === seq);
    // Two concurrent deletes must not pass for changes that undo each other.
    const kept = this.newestCommits(moment.frontier).filter((ref) => !isDelete(ref));
    return copyNodeWith(record, { touches: new Map(kept.map(({ log, seq }) => [log, seq])) });
  }

  private strongRecord(count: number): NodeRecord {
    const records = this.strongRecords;
    for (const write of this.strongWrites.slice(records.length - 1, count)) {
      const after = applyStrongChanges([write], () => records.at(-1)!.strong);
      records.push(this.withCreation(initialState(after.get(this.node)!)));
    }
    return records[count]!;
  }

  /** Even a void create op gives the first place. A worknode shows only once a live op follows. */
  private withCreation(record: NodeRecord): NodeRecord {
    return copyNodeWith(record, { created: this.present.created, placed: this.present.created });
  }

  private withOp(record: NodeRecord, { op, at, ref }: NodeOp): NodeRecord {
    const { deletes } = this.replica.fold;
    const seen = (): number => this.replica.index.strongIndexSeenAt(ref);
    const { strong, fields, placed } = record;
    switch (op.op) {
      case 'field':
        return strong === null || ordinaryWriteCounts(strong, op.path, seen)
          ? copyNodeWith(record, { fields: fieldsWith(fields, op, ref.log, at) })
          : record;
      case 'place': {
        const to = { at, parent: op.parent, name: op.name };
        const moved = deletes.withMove(record, to, ref);
        return copyNodeWith(moved, { placed: placed === null ? to : newerPlacement(placed, to) });
      }
      case 'delete':
        return deletes.withDelete(record, ref, at);
      case 'revive':
        return deletes.withRevive(record, ref);
      default:
        return record;
    }
  }
}
