/**
 * The text of one document at any frontier. It works backwards from the present, so recent
 * versions are cheap, however old the document is.
 */
import { lowerBound, RecentCache } from '../../core/collections.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { compareTextOpIds, sameHeads, type TextOpId, textOpKey } from '../../crdt/text/op.js';
import { TextDocumentStore, type CheckpointExtent, type NodeRecord } from '../../repo/fold/api.js';
import { includes, type Frontier } from '../../repo/history/api.js';
import type { NodeOpRef } from '../../repo/indexQueries.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import type { OldMerges } from './oldMerges.js';
import { TextChains, type LinearEdit, type TextOpPlace } from './textChains.js';

const OPS_CACHED_MIN = 4_096;
/** The memory of a merge for each character of the text, and besides. */
const [MERGE_BYTES_PER_UNIT, MERGE_BYTES] = [32, 256 * 1024];
/** The memory for each op of the document, once it is read. */
const TOUCH_BYTES = 256;

/** The text ops of one log, oldest first. */
interface LogEdits {
  readonly touches: readonly NodeOpRef[];
  /** The number of ops at the beginning that haven't been read. */
  unread: number;
  /** The bases of the ops read so far, by position. Leaves out ops that follow their log's last. */
  readonly bases: Map<number, readonly TextOpId[]>;
}

/** Each step back to an older checkpoint replays the later ops, and reading them costs the most. */
class CachingDocumentStore extends TextDocumentStore {
  constructor(
    { history, fold }: ReplicaState,
    record: NodeRecord,
    private readonly cached: RecentCache<string, Op>,
  ) {
    super(history, fold.groups, undefined, () => record);
  }

  override read(id: TextOpId): Op | null {
    const op = this.cached.get(textOpKey(id)) ?? super.read(id);
    if (op !== null) this.cached.set(textOpKey(id), op);
    return op;
  }
}

export class DocumentVersions {
  private readonly logs = new Map<LogId, LogEdits>();
  private readonly ops = new RecentCache<string, Op>(OPS_CACHED_MIN);
  /** Apart from the replica's, so that a long history leaves memory together with this object. */
  private readonly store: CachingDocumentStore;
  private readonly chains = new TextChains({
    linearEdit: (op) => this.linearEdit(op),
    mergedText: ({ log, position }) => this.merged(this.idsAt(log, position)),
    checkpoints: () =>
      this.store.checkpointsOf(this.node).flatMap(({ heads, size, whiteout }) => {
        const op = whiteout ? null : this.placeOf(heads);
        return op === null ? [] : { op, text: () => this.store.textOfCheckpoint(this.node, size) };
      }),
  });
  /** Merges the ops up to one checkpoint, so that an old merge needn't replay all later ops. */
  private window: { readonly size: number; readonly store: CachingDocumentStore } | undefined;
  private mergeBytes = 0;

  constructor(
    private readonly replica: ReplicaState,
    private readonly node: NodeId,
    private readonly present: NodeRecord,
    private readonly edits: readonly NodeOpRef[],
    private readonly oldMerges: OldMerges | null,
  ) {
    const { history } = replica;
    this.store = this.newStore();
    for (const [log, touches] of Map.groupBy(edits, (edit) => edit.log)) {
      const unread = touches.length;
      this.logs.set(history.logOfNumber(log), { touches, unread, bases: new Map() });
    }
  }

  textAt(frontier: Frontier): string {
    return this.textOf(this.headsAt(frontier));
  }

  /** An estimate of the memory. */
  get bytes(): number {
    return this.chains.bytes + this.mergeBytes + TOUCH_BYTES * this.edits.length;
  }

  /** The text that the author of an op had after it. `position` counts the log's text ops. */
  textAfter(log: LogId, position: number): string {
    return this.textOf(this.idsAt(log, position));
  }

  private textOf(heads: readonly TextOpId[]): string {
    const { document } = this.present;
    if (document === null || heads.length === 0) return '';
    if (sameHeads(document.heads, heads)) return this.store.text(this.node, document);
    // After a void op, positions count text that doesn't show.
    const op = document.whiteout ? null : this.placeOf(heads);
    return op === null ? this.merged(heads) : this.chains.textAfter(op);
  }

  private merged(heads: readonly TextOpId[]): string {
    const { oldMerges, present } = this;
    // A text without a checkpoint is short, and so is its history.
    if (oldMerges === null || present.document?.whiteout || !this.store.checkpointsOf(this.node)[0])
      return this.merge(heads);
    return oldMerges.textAt(present.created?.name ?? '', heads, () => this.merge(heads));
  }

  private merge(heads: readonly TextOpId[]): string {
    const { node, store, present } = this;
    const has = ({ last }: CheckpointExtent): boolean =>
      heads.every((op) => last.some((end) => end.log === op.log && compareTextOpIds(op, end) <= 0));
    const extent = present.document?.whiteout ? undefined : store.checkpointsOf(node).find(has);
    if (extent !== undefined && extent.size !== this.window?.size)
      this.window = { size: extent.size, store: this.newStore() };
    const text =
      extent === undefined
        ? store.textAt(node, present.document, heads)
        : this.window!.store.textUpTo(node, extent, heads);
    this.mergeBytes = MERGE_BYTES + MERGE_BYTES_PER_UNIT * text.length;
    return text;
  }

  private newStore(): CachingDocumentStore {
    return new CachingDocumentStore(this.replica, this.present, this.ops);
  }

  private linearEdit({ log, position }: TextOpPlace): LinearEdit | null {
    const op = this.opAt(log, position);
    if (op === null || op.tombstones || (op.base?.length ?? 0) > 1) return null;
    const { runs, base } = op;
    if (base?.length === 0 || (base === null && position === 0)) return { runs, parent: null };
    const [ref] = base ?? [];
    const other = ref?.log ?? log;
    const before = other === log ? position : Infinity;
    const end = ref === undefined ? position : Math.min(this.countUpTo(other, ref.seq), before);
    const [touch, own] = [this.touchAt(other, end - 1), this.touchAt(log, position)!];
    const isNamed = touch !== undefined && touch.seq === (ref?.seq ?? touch.seq);
    if (!isNamed || touch.time >= own.time || this.opAt(other, end - 1) === null) return null;
    return { runs, parent: { log: other, position: end - 1 } };
  }

  private touchAt(log: LogId, position: number): NodeOpRef | undefined {
    return this.logs.get(log)?.touches[position];
  }

  /** Null unless there is exactly one head. */
  private placeOf(heads: readonly TextOpId[]): TextOpPlace | null {
    if (heads.length !== 1) return null;
    const { log, seq, index } = heads[0]!;
    for (let position = this.countUpTo(log, seq) - 1; ; position--) {
      const [id] = this.idsAt(log, position);
      if (id?.seq !== seq) return null;
      if (id.index === index) return { log, position };
    }
  }

  /** The number of a log's text ops up to and including the commit `seq`. */
  countUpTo(log: LogId, seq: number): number {
    const touches = this.logs.get(log)?.touches ?? [];
    return lowerBound(touches.length, (at) => touches[at]!.seq <= seq);
  }

  /** Null if there is no such op, or it isn't readable. */
  opAt(log: LogId, position: number): Extract<Op, { op: 'text' }> | null {
    const [id] = this.idsAt(log, position);
    const op = id && this.store.read(id);
    return op?.op === 'text' ? op : null;
  }

  /**
   * A head at a frontier is still a head today, or is the base of a later op. The result may also
   * have ancestors of heads, which don't change the text.
   */
  private headsAt(frontier: Frontier): readonly TextOpId[] {
    const found = [...(this.present.document?.heads ?? [])];
    const counts = [...this.logs.keys()].map((log) => this.countUpTo(log, frontier.get(log) ?? -1));
    if (counts.every((count) => count === 0)) return [];
    for (const [at, [log, edits]] of [...this.logs].entries()) {
      const count = counts[at]!;
      this.readBases(log, edits, count);
      for (const [position, base] of edits.bases) if (position >= count) found.push(...base);
      if (count < edits.touches.length && !edits.bases.has(count))
        found.push(...this.idsAt(log, count - 1));
    }
    const within = found.filter((id) => includes(frontier, id));
    return [...new Map(within.map((id) => [textOpKey(id), id])).values()];
  }

  private readBases(log: LogId, edits: LogEdits, from: number): void {
    for (; edits.unread > from; edits.unread--) {
      const position = edits.unread - 1;
      const base = this.opAt(log, position)?.base?.flatMap((ref) => {
        const other = ref.log ?? log;
        const end = Math.min(this.countUpTo(other, ref.seq), other === log ? position : Infinity);
        return this.idsAt(other, end - 1).filter(({ seq }) => seq === ref.seq);
      });
      if (base !== undefined) edits.bases.set(position, base);
    }
  }

  /** Empty if the log has no op at that position. */
  private idsAt(log: LogId, position: number): readonly TextOpId[] {
    const touch = this.touchAt(log, position);
    if (touch === undefined) return [];
    const { seq, time } = touch;
    const record = this.replica.history.record({ log, seq });
    return record === null ? [] : [{ log, seq, index: Number(time - record.hlc) }];
  }
}
