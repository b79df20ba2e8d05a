/**
 * Indexes the drop marks that nobody has answered (`core/model/dropMark.ts`). An answer has its mark's
 * commit in its past, so the result doesn't depend on the order of arrival.
 */
import { hasClaimMarks, markSaltsOf } from '../../core/model/claimMark.js';
import type { Commit } from '../../core/model/commit.js';
import { dropMarkOf, partsOfDropKey, type DropKey } from '../../core/model/dropMark.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitsOfChange } from '../history/change.js';
import type { CommitRef, History } from '../history/history.js';
import { key, type Tables } from '../index/tables.js';
import type { OpGroupCache } from './ops.js';

const NODE_DIGITS = 32;
const KEY_DIGITS = 30;

export interface OpenDrop {
  readonly node: NodeId;
  readonly key: DropKey;
  /** The last commit of the change that has the mark. */
  readonly save: CommitRef;
}

export class OpenDropIndex {
  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly groups: OpGroupCache,
  ) {}

  /** Includes those of void commits. */
  all(): readonly OpenDrop[] {
    return this.tables.suffixes(key.table('openDrop')).map((row) => ({
      node: row.slice(0, NODE_DIGITS),
      key: row.slice(NODE_DIGITS, NODE_DIGITS + KEY_DIGITS),
      save: this.history.refOfKey(row.slice(NODE_DIGITS + KEY_DIGITS)),
    }));
  }

  /** A change counts once its last commit is folded. That commit has marks if any of the change has. */
  noteCommit(last: Commit): void {
    if (last.header.kind === 'part' || !hasClaimMarks(last)) return;
    const { history, groups } = this;
    const ref = { log: last.log, seq: last.header.seq };
    const commits = commitsOfChange(history, ref).map((part) =>
      part.seq === ref.seq ? last : history.commit(part),
    );
    const marks = commits
      .flatMap((commit) => markSaltsOf(commit, groups.of(commit)))
      .flatMap((salt) => dropMarkOf(salt) ?? []);
    const { answered = [], dropped = [] } = Object.groupBy(marks, ({ kind }) => kind);
    const answers = new Set(answered.map((mark) => mark.key));
    for (const drop of answers.size > 0 ? this.all() : [])
      if (answers.has(drop.key) && history.inPast(drop.save, ref)) this.set(drop, false);
    if (dropped.length === 0) return;
    // A mark counts only for a worknode that the change edits.
    const { length } = partsOfDropKey(dropped[0]!.key).nodeStart;
    const edited = new Map<string, NodeId>();
    for (const commit of commits)
      for (const { node } of groups.nodeOps(commit)) edited.set(node.slice(0, length), node);
    for (const mark of dropped) {
      const node = edited.get(partsOfDropKey(mark.key).nodeStart);
      if (node !== undefined) this.set({ node, key: mark.key, save: ref }, true);
    }
  }

  private set({ node, key: name, save }: OpenDrop, isOpen: boolean): void {
    const log = this.history.log(save.log)?.number ?? 0;
    this.tables.setFlag(key.openDrop(node, name, log, save.seq), isOpen);
  }
}
