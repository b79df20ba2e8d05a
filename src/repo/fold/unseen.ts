/**
 * Finds changes that the author of a strong commit hadn't seen. The field's mark tells (`marks.ts`).
 * For an entry without one, its author commits a `seen` op in its own log right afterwards. If a
 * change isn't in that commit's past, the author overruled it without having seen it.
 */
import { stamp, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import type { CommitRef, History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import { hadSeen, seenByWritersOf, type NodeRecords, type SeenCommits } from './marks.js';
import type { StrongField } from './strong.js';

export class OverruledChangeDetector {
  /** A cache, because a refold asks about each op, and finding a mark takes two hashes. */
  private readonly marks = new WeakMap<StrongField, SeenCommits | null>();

  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly records: NodeRecords,
  ) {}

  /** Notes that an entry wrote a field of a worknode. */
  wrote(index: number, node: NodeId): void {
    this.tables.setFlag(key.strongWrite(index, node));
  }

  /**
   * Notes that a commit's author had folded an entry. Returns the worknodes that the entry wrote,
   * because their state may change. Only the first such commit of each log counts, since a log
   * could repeat it without end.
   */
  noteSeen(at: CommitRef, index: number): readonly NodeId[] {
    const number = this.history.log(at.log)?.number;
    if (number === undefined) return [];
    if (this.tables.hasPrefix(key.strongWitnessesIn(index, number))) return [];
    this.tables.setFlag(key.strongWitness(index, number, at.seq));
    return this.tables.suffixes(key.strongWritesOf(index));
  }

  /**
   * Checks whether the author of a strong field hadn't seen a commit, neither at its last write nor
   * when the field was taken over.
   */
  missed(node: NodeId, field: StrongField, ref: CommitRef): boolean {
    const marked = this.marks.getOrInsertComputed(field, () =>
      seenByWritersOf(this.records, node, field),
    );
    if (marked !== null) return !hadSeen(marked, ref);
    const { taken, index, author } = field;
    const first = this.firstSeenBy(taken.index, taken.author);
    if (first === null || this.history.inPast(ref, first)) return false;
    const last = this.firstSeenBy(index, author);
    return last === null || !this.history.inPast(ref, last);
  }

  /**
   * The author's first commit that declares an entry as seen. Other copies of that device may
   * declare it later.
   */
  private firstSeenBy(index: number, author: DeviceId): CommitRef | null {
    let first: { readonly ref: CommitRef; readonly at: Stamp } | null = null;
    for (const row of this.tables.suffixes(key.strongWitnessesOf(index))) {
      const ref = this.history.refOfKey(row);
      const record = this.history.log(ref.log)?.dev === author ? this.history.record(ref) : null;
      if (record === null) continue;
      const declaredAt = stamp(record.hlc, ref.log);
      if (first === null || declaredAt < first.at) first = { ref, at: declaredAt };
    }
    return first?.ref ?? null;
  }
}
