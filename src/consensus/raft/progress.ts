/**
 * The leader's knowledge of one member's log, which decides what may be sent to it.
 *
 *   probe      one append at a time, to find where the logs diverge
 *   replicate  appends ahead of the answers, within a window
 *   snapshot   nothing until the snapshot has arrived
 *
 * `replicate.ts` does the sending.
 */
import { assert } from '../../core/errors.js';
import type { Index, RaftConfig } from './types.js';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  /** The member has confirmed that it holds the leader's entries up to this index. */
  match: Index = 0;
  state: ProgressState = 'probe';
  /** Index of the snapshot in flight; 0 in other states. */
  pendingSnapshot: Index = 0;
  /**
   * True if the member answered since the leader's last quorum check. A new member counts as active,
   * so that the leader doesn't step down before hearing from it.
   */
  recentActive = true;
  /** True while a probe is out or the window is full. Appends then wait for an answer. */
  flowPaused = false;
  isLearner = false;
  /** Highest commit index sent to the member. */
  #sentCommit: Index = 0;

  constructor(
    /** Next entry to send; those after `match` and before it are in flight. */
    public next: Index,
    readonly inflights: Inflights,
  ) {}

  /** Resets everything, for a new term or after losing leadership. */
  restart(match: Index, next: Index): void {
    this.#enter('probe');
    this.match = match;
    this.next = next;
    this.recentActive = false;
    this.#sentCommit = 0;
  }

  #enter(state: ProgressState): void {
    this.flowPaused = false;
    this.pendingSnapshot = 0;
    this.state = state;
    this.inflights.reset();
  }

  becomeProbe(): void {
    // Assumes that a sent snapshot has arrived.
    const arrived = this.state === 'snapshot' ? this.pendingSnapshot : 0;
    this.#enter('probe');
    this.next = Math.max(this.match, arrived) + 1;
    this.#forgetCommit();
  }

  becomeReplicate(): void {
    this.#enter('replicate');
    this.next = this.match + 1;
  }

  becomeSnapshot(index: Index): void {
    this.#enter('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.#sentCommit = index;
  }

  /** Messages at or after `next` may be lost, and their commit index with them. */
  #forgetCommit(): void {
    this.#sentCommit = Math.min(this.#sentCommit, this.next - 1);
  }

  sentEntries(count: number, bytes: number): void {
    assert(this.state !== 'snapshot', 'sent entries to a member that waits for a snapshot');
    if (this.state === 'probe') {
      if (count > 0) this.flowPaused = true;
      return;
    }
    if (count > 0) {
      this.next += count;
      this.inflights.add(this.next - 1, bytes);
    }
    // An append into a full window is a probe: send one, then wait for an answer.
    this.flowPaused = this.inflights.full;
  }

  sentCommit(index: Index): void {
    this.#sentCommit = index;
  }

  /** Returns true if sending `index` could raise the member's commit index. */
  canBumpCommit(index: Index): boolean {
    return index > this.#sentCommit && this.#sentCommit < this.next - 1;
  }

  /** Records that the member has entries up to `index`. Returns false if that was known. */
  maybeUpdate(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1);
    this.flowPaused = false;
    return true;
  }

  /**
   * Records that the member refused an append after `rejected`. Returns false if the answer is
   * stale.
   */
  maybeDecrease(rejected: Index, hint: Index): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
    } else {
      // Only one probe is out at a time, so another index belongs to an older probe.
      if (rejected !== this.next - 1) return false;
      this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
      this.flowPaused = false;
    }
    this.#forgetCommit();
    return true;
  }

  get paused(): boolean {
    return this.state === 'snapshot' || this.flowPaused;
  }
}

export type InflightLimits = Required<Pick<RaftConfig, 'maxInflightMsgs' | 'maxInflightBytes'>>;

/** Tracks the unanswered appends to one member, limited by count and payload size. */
export class Inflights {
  /** Ascending by `last`, the index of a message's last entry. */
  #sent: { readonly last: Index; readonly bytes: number }[] = [];
  #bytes = 0;

  constructor(private readonly limits: InflightLimits) {}

  get count(): number {
    return this.#sent.length;
  }

  /** The last message may exceed `maxInflightBytes`, so that large messages can be sent at all. */
  get full(): boolean {
    return this.count >= this.limits.maxInflightMsgs || this.#bytes >= this.limits.maxInflightBytes;
  }

  add(last: Index, bytes: number): void {
    assert(!this.full, 'sent into a full window');
    this.#sent.push({ last, bytes });
    this.#bytes += bytes;
  }

  /** Removes all messages whose last entry is at most `index`. */
  freeTo(index: Index): void {
    let count = 0;
    for (const { last, bytes } of this.#sent) {
      if (last > index) break;
      this.#bytes -= bytes;
      count++;
    }
    this.#sent.splice(0, count);
  }

  reset(): void {
    this.#sent = [];
    this.#bytes = 0;
  }
}
