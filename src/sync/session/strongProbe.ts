/**
 * Compares two strong logs as a session begins to, for `wn doctor`, but takes no records. So the result
 * proves nothing, and only says that a sync is due.
 */
import { compareSuccessions } from '../../core/model/successions.js';
import { BranchExchange } from './branches.js';
import { decodeMessage, encodeMessage, type SyncMessage } from './frames.js';
import type { StrongLogStore } from './store.js';
import { indexMessage } from './strong.js';

export interface StrongLogComparison {
  /** True if the logs have different entries at the same index, or if one side has proof of a fork. */
  readonly differs: boolean;
  /** The peer's last entry. Absent if only one side knows of a recovery. */
  readonly peerIndex?: number;
}

export class StrongLogProbe {
  /** What this side sends. */
  readonly frames: readonly Uint8Array[];
  result: StrongLogComparison = { differs: false };

  private constructor(
    private readonly store: StrongLogStore,
    private readonly branches: BranchExchange,
    private readonly index: number,
  ) {
    const successions = store.successions();
    const trail = branches.trail(index, successions);
    this.frames = [...trail, encodeMessage(indexMessage(index, successions))];
  }

  /** Null if this side has no entries. */
  static async open(store: StrongLogStore | undefined): Promise<StrongLogProbe | null> {
    await store?.prepare?.();
    const index = store?.index() ?? 0;
    if (store?.forks === undefined || index === 0) return null;
    return new StrongLogProbe(store, new BranchExchange(store.forks), index);
  }

  /** Of two logs, only the longer one has the hashes to compare. The peer then answers with FORKED. */
  take(message: SyncMessage | null): void {
    if (message?.type === 'trail') this.branches.take(message);
    if (message?.type === 'forked') this.result = { ...this.result, differs: true };
    if (message?.type !== 'ledger' && message?.type !== 'recovered') return;
    const theirs = message.type === 'recovered' ? message.successions : [];
    const agreement = compareSuccessions(this.store.successions(), theirs);
    this.branches.compare(this.index, agreement);
    const differs = this.result.differs || !this.branches.done;
    this.result = { differs, ...(agreement.counts === 'both' && { peerIndex: message.index }) };
  }

  /** Compares with a copy that this process has open, too. */
  compareWith(other: StrongLogProbe): StrongLogComparison {
    for (const frame of other.frames) this.take(decodeMessage(frame));
    for (const frame of this.frames) other.take(decodeMessage(frame));
    return { ...this.result, differs: this.result.differs || other.result.differs };
  }
}
