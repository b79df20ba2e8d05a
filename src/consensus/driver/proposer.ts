/**
 * Queues requests until they are in a log. The leader proposes them; other members forward them to
 * the leader. A configuration change is proposed only after the previous one is certified.
 * `waiters.ts` tracks the callers.
 */
import { STRONG_FORWARDED_TOGETHER_MAX, STRONG_OPEN_REQUESTS_MAX } from '../limits.js';
import { LEAVE_JOINT } from '../raft/confCodec.js';
import type { RaftNode } from '../raft/node.js';
import type { RaftId } from '../raft/types.js';
import { isJoint } from '../strong/configuration.js';
import { encodeEntryData } from '../strong/entry.js';
import { parseSignedRequest } from '../strong/request.js';
import type { SignedRequest } from '../strong/types.js';
import type { MemberOptions } from './options.js';
import type { Overlay } from './overlay.js';
import { isConfChangeRequest } from './proposals.js';
import { wrapAsConfChange } from './translate.js';
import { slicesOf } from '../../core/collections.js';

/**
 * Longest time that the leader collects new requests into one batch while earlier entries are still
 * uncertified.
 */
const GATHER_MS = 10;

export interface ProposerOptions extends Pick<MemberOptions, 'clock' | 'admits'> {
  readonly raft: RaftNode;
  readonly overlay: Overlay;
  /** Sends requests to the leader; they may get lost. */
  readonly forward: (leader: RaftId, requests: readonly SignedRequest[]) => void;
  /** True while this leader must keep requests for its successor. */
  readonly isHeld: () => boolean;
  /** Called when waiting requests should be proposed. */
  readonly wake: () => void;
}

export class Proposer {
  /** Requests that aren't in a log yet. */
  private queue: SignedRequest[] = [];
  /** Cancels the timer that ends the waiting for earlier entries. */
  private cancelWait: (() => void) | null = null;
  private hasWaited = false;

  constructor(private readonly options: ProposerOptions) {}

  add(requests: readonly SignedRequest[]): void {
    this.queue.push(...requests);
  }

  /**
   * Queues requests that another member forwarded. Checks them again with `admits`, because that
   * member's state may be out of date.
   */
  take(requests: readonly SignedRequest[]): void {
    const { admits } = this.options;
    this.add(requests.slice(0, STRONG_FORWARDED_TOGETHER_MAX).filter((signed) => admits(signed)));
  }

  /** Proposes or forwards as many requests as possible. */
  propose(): void {
    const { lead, role } = this.options.raft.raft;
    if (role === 'leader') {
      this.leaveJoint();
      if (this.queue.length > 0 && !this.options.isHeld() && !this.gathers()) this.lead();
    } else if (lead !== 0) {
      for (const some of slicesOf(this.queue, STRONG_FORWARDED_TOGETHER_MAX))
        this.options.forward(lead, some);
      this.queue = [];
    } else if (this.queue.length > STRONG_OPEN_REQUESTS_MAX) {
      this.queue = this.queue.slice(-STRONG_OPEN_REQUESTS_MAX);
    }
  }

  /**
   * Returns true while requests should wait for earlier entries to be certified. A batch costs
   * every member an fsync and signatures whatever its size, so fewer batches are cheaper.
   */
  private gathers(): boolean {
    const { overlay, clock, wake } = this.options;
    if (this.hasWaited || overlay.last.index === overlay.headIndex) {
      this.cancelWait?.();
      this.cancelWait = null;
      this.hasWaited = false;
      return false;
    }
    this.cancelWait ??= clock.after(GATHER_MS, () => {
      this.hasWaited = true;
      wake();
    });
    return true;
  }

  private lead(): void {
    const { raft, overlay, clock } = this.options;
    const timeMs = Math.max(clock.wallMs(), overlay.last.timeMs);
    // Callers submit again after a long wait, so a request may be queued twice, or be in the log.
    const queue = [...new Set(this.queue)].filter(
      (signed) => overlay.last.answered.get(parseSignedRequest(signed).id) === undefined,
    );
    const changes = queue.filter(isConfChangeRequest);
    const requests = queue.filter((signed) => !isConfChangeRequest(signed));
    const data = requests.map((signed) => encodeEntryData(timeMs, signed));
    if (data.length > 0 && raft.propose(...data) !== 'ok') return;
    // One at a time; the others stay queued.
    const change = this.isSettled && raft.admitsConfChange ? changes.shift() : undefined;
    this.queue = changes;
    if (change === undefined) return;
    const result = raft.proposeConfChange(wrapAsConfChange(encodeEntryData(timeMs, change)));
    if (result !== 'ok') this.queue.unshift(change);
  }

  /** True if the last configuration change is certified, so that verifiers can trust it. */
  private get isSettled(): boolean {
    const { last, headIndex } = this.options.overlay;
    return last.configuration.index <= headIndex;
  }

  private leaveJoint(): void {
    const { raft, overlay } = this.options;
    if (!isJoint(overlay.last.configuration) || !this.isSettled) return;
    if (raft.admitsLeaving) raft.proposeConfChange(LEAVE_JOINT);
  }
}
