/**
 * Finds out whether two strong logs have forked, and then lets each side see the other's branch.
 *
 * Before its first index, a side sends a TRAIL: hashes of its last entry and of ever sparser earlier
 * ones. A side that finds a wrong hash sends FORKED with the last entry that both have, and the other
 * answers with its own FORKED. Then both send BRANCH batches: their own entries after that one, and
 * the branches that they have from others. An empty batch ends them, and COMPARED confirms that all
 * are stored. The store decides what a branch means, so a wrong trail costs only this exchange.
 *
 * A side that already has proof of a fork says so in its trail, which starts the same exchange. So the
 * proof also reaches voters that are on the same branch.
 */
import { WnError } from '../../core/errors.js';
import { STRONG_BRANCHES_MAX, STRONG_RECEIVED_BYTES_MAX } from '../../core/limits.js';
import type { Succession, SuccessionComparison } from '../../core/model/successions.js';
import type { StrongBranch, StrongForkStore } from '../../repo/strong/api.js';
import { sendMessage, type SyncEffect } from './effects.js';
import { encodeMessage, TRAIL_SAMPLES_MAX, type BranchMessage, type MessageOf } from './frames.js';
import { encodeRecordFrames, StrongRecordAssembler } from './strongRecords.js';

/** Each sample of a trail is so many times further from the end than the one before. */
const SAMPLE_SPACING = 4;
const RECOVERIES_SAMPLED = 8;

export class BranchExchange {
  private ownTrail: MessageOf<'trail'> | null = null;
  private peerTrail: MessageOf<'trail'> | null = null;
  /** The last entry that both logs have; null unless they are known to differ. */
  private shared: number | null = null;
  private sending: 'idle' | 'due' | 'announced' | 'reading' | 'sent' = 'idle';
  private receiving: 'idle' | 'open' | 'arrived' | 'storing' | 'stored' | 'confirmed' = 'idle';
  private isConfirmedByPeer = false;
  private readonly assembly = new StrongRecordAssembler();
  private readonly arrived: StrongBranch[] = [];
  private arrivedBytes = 0;

  constructor(private readonly store: StrongForkStore) {}

  get busy(): boolean {
    return this.sending === 'reading' || this.receiving === 'storing';
  }

  /** True until the peer's branches are stored. Its ordinary records wait, since they may not fit. */
  get isAwaiting(): boolean {
    return this.sending !== 'idle' && this.receiving !== 'stored' && this.receiving !== 'confirmed';
  }

  get done(): boolean {
    return this.sending === 'idle' || (this.receiving === 'confirmed' && this.isConfirmedByPeer);
  }

  /** The TRAIL frame, unless the log is empty. */
  trail(index: number, recoveries: readonly Succession[]): readonly Uint8Array[] {
    if (index === 0) return [];
    // A copy that a recovery has overruled must find out whether it has the entry before it.
    const before = recoveries.slice(-RECOVERIES_SAMPLED).map((recovery) => recovery.index - 1);
    const indexes = new Set([index, ...before]);
    for (let back = 1; back < index; back *= SAMPLE_SPACING) indexes.add(index - back);
    const samples = [...indexes]
      .filter((at) => at > 0 && at <= index)
      .sort((a, b) => b - a)
      .flatMap((at) => {
        const hash = this.store.hashAt(at);
        return hash === null ? [] : [{ index: at, hash }];
      })
      .slice(0, TRAIL_SAMPLES_MAX);
    this.ownTrail = { type: 'trail', isForked: this.store.error() !== null, samples };
    return [encodeMessage(this.ownTrail)];
  }

  /** Call this once the peer's recoveries are known. `index` is the one that this side announced. */
  compare(index: number, { upTo, counts }: SuccessionComparison): void {
    const { ownTrail, peerTrail } = this;
    this.peerTrail = null;
    if (ownTrail === null || peerTrail === null) return;
    const known = peerTrail.samples.filter(
      (sample) => sample.index <= Math.min(index, upTo) && this.store.hashAt(sample.index) !== null,
    );
    const same = known.find((sample) => this.store.hashAt(sample.index) === sample.hash);
    if (same !== known[0]) this.shared = same?.index ?? 0;
    const hasProof = counts === 'both' && (ownTrail.isForked || peerTrail.isForked);
    if ((this.shared !== null || hasProof) && this.sending === 'idle') this.sending = 'due';
  }

  /** Throws `invalid`. */
  take(message: BranchMessage): void {
    switch (message.type) {
      case 'trail':
        this.peerTrail = message;
        return;
      case 'forked':
        if (this.receiving !== 'idle') throw outOfTurn();
        this.receiving = 'open';
        if (message.shared !== null) this.shared = Math.max(this.shared ?? 0, message.shared);
        if (this.sending === 'idle') this.sending = 'due';
        return;
      case 'branch':
        return this.takeBatch(message);
      case 'compared':
        this.isConfirmedByPeer = true;
    }
  }

  private takeBatch(message: MessageOf<'branch'>): void {
    if (this.receiving !== 'open') throw outOfTurn();
    this.arrivedBytes += message.bytes.byteLength;
    const records = this.assembly.add(message);
    if (records?.length === 0) this.receiving = 'arrived';
    else if (records !== null) this.arrived.push({ after: message.after, records });
    if (this.arrived.length > STRONG_BRANCHES_MAX || this.arrivedBytes > STRONG_RECEIVED_BYTES_MAX)
      throw new WnError('invalid', 'too many records');
  }

  /** Call this once the peer's commits are stored. */
  storeArrived(isWithoutCommits: boolean): readonly SyncEffect[] {
    if (this.receiving !== 'arrived') return [];
    this.receiving = 'storing';
    return [{ do: 'takeBranches', branches: this.arrived.splice(0), isWithoutCommits }];
  }

  /** Handles the result of `readBranches`. */
  send(branches: readonly StrongBranch[]): readonly SyncEffect[] {
    this.sending = 'sent';
    return [...branches, { after: 0, records: [] }]
      .flatMap(({ after, records }) => [...encodeRecordFrames(after, records, 'branch')])
      .map((frame) => ({ do: 'send', frame }));
  }

  noteStored(): void {
    this.receiving = 'stored';
  }

  /** The peer may leave after COMPARED, so that waits while ordinary records are being read. */
  effects(isReadingRecords: boolean): readonly SyncEffect[] {
    const effects: SyncEffect[] = [];
    const { shared } = this;
    if (this.sending === 'due') {
      this.sending = 'announced';
      effects.push(sendMessage({ type: 'forked', shared }));
    }
    if (this.sending === 'announced' && this.receiving !== 'idle') {
      this.sending = 'reading';
      effects.push({ do: 'readBranches', shared });
    }
    if (this.receiving === 'stored' && !isReadingRecords) {
      this.receiving = 'confirmed';
      effects.push(sendMessage({ type: 'compared' }));
    }
    return effects;
  }
}

function outOfTurn(): WnError {
  return new WnError('invalid', 'a branch of the strong log out of turn');
}
