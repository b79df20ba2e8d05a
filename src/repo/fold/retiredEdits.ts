/**
 * Decides about the text ops of retired commits (`./restampedLogs.ts`). Stored edits may build
 * on the originals' text, which a copy shows for as long as it lacks the repeats. If that
 * text were void, only scraps of their edits would remain. So an op counts if another log builds on it.
 */
import type { NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import type { CommitRef, History } from '../history/history.js';
import { repeatOf } from './restampedLogs.js';
import { newestOpRefsOfNode } from '../index/touches.js';
import type { OpGroupCache } from './ops.js';

export class RetiredEdits {
  constructor(
    private readonly history: History,
    private readonly groups: OpGroupCache,
  ) {}

  isRetired(at: CommitRef): boolean {
    const { history, groups } = this;
    if (history.record(at)?.state !== 'dead') return false;
    return repeatOf(history, groups, history.commit(at)) !== null;
  }

  /** Whether a void commit's ops on a text count all the same. */
  isKept(node: NodeId, at: CommitRef): boolean {
    if (!this.isRetired(at)) return false;
    const { history, groups } = this;
    const since = history.record(at)?.hlc ?? 0n;
    for (const { time, log: number, seq, isText } of newestOpRefsOfNode(history.tables, node)) {
      if (time < since) break;
      const ref = { log: history.logOfNumber(number), seq };
      const record = isText && ref.log !== at.log ? history.record(ref) : null;
      const op = record && groups.op(history, ref, Number(time - record.hlc));
      if (op?.op === 'text' && op.base?.some(({ log, seq }) => log === at.log && seq >= at.seq))
        return true;
    }
    return false;
  }

  /** Whether an op builds on a retired op of another log, which then begins to count. */
  isNamedBy(op: Op): boolean {
    if (op.op !== 'text' || op.base === null) return false;
    return op.base.some(({ log, seq }) => log !== null && this.isRetired({ log, seq }));
  }
}
