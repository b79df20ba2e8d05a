/**
 * Batches frames for other members into messages. Urgent frames are sent at once. Certificates and
 * commit indexes are delayed briefly, and only the newest of each kind is sent, because each costs
 * the receiver signature checks. Entries are also delayed if their receiver isn't needed for a
 * majority ("thrifty": Moraru et al., SOSP 2013).
 */
import { STRONG_RESUBMIT_MS, STRONG_PIGGYBACK_MS } from '../limits.js';
import type { Clock } from '../../core/ports.js';
import type { Member, MemberId } from '../strong/types.js';
import type { VoteSigner } from './voteSigner.js';
import { encodeFrames, type MemberFrame } from './wire.js';

interface PendingFrames {
  readonly to: Member;
  readonly frames: MemberFrame[];
  readonly sinceMs: number;
  isUrgent: boolean;
  /** By `replaceableKind`: the newest delayed frame, which a later frame of its kind replaces. */
  readonly replaceable: Map<string, MemberFrame>;
}

export class Outbox {
  private readonly waiting = new Map<MemberId, PendingFrames>();
  /**
   * Members that recently forwarded a request or a read. Frames to them aren't delayed until the
   * given monotonic time.
   */
  private readonly asking = new Map<MemberId, number>();
  private isTimerSet = false;

  constructor(
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
    private readonly send: (to: Member, message: Uint8Array) => void,
    private readonly voting: Pick<VoteSigner, 'settlesChange' | 'isSpare'>,
  ) {}

  /** Records that a member passed on a request, so that it gets its answer without delay. */
  heard(frame: MemberFrame, from: MemberId): void {
    const isAsking =
      frame.frame === 'forward' ||
      (frame.frame === 'raft' && frame.message.type === 'MsgReadIndex');
    if (isAsking) this.asking.set(from, this.clock.monotonicMs() + STRONG_RESUBMIT_MS);
  }

  add(to: Member, frame: MemberFrame): void {
    const waiting = this.waiting.get(to.id) ?? newPendingFrames(to, this.clock.monotonicMs());
    this.waiting.set(to.id, waiting);
    const kind = replaceableKind(frame);
    if (kind !== null) waiting.replaceable.delete(kind);
    const mayWait =
      (isProgressOnly(frame) || this.isForSpareVoter(frame, to.id)) && !this.isAsking(to.id);
    if (mayWait && kind !== null && isProgressOnly(frame) && !this.mustArrive(frame)) {
      waiting.replaceable.set(kind, frame);
    } else {
      waiting.frames.push(frame);
      waiting.isUrgent ||= !mayWait;
    }
  }

  private mustArrive(frame: MemberFrame): boolean {
    return frame.frame === 'certificate' && this.voting.settlesChange(frame.certificate);
  }

  /**
   * Returns true if the frame appends entries at a voter that isn't needed for a majority. Such
   * frames are delayed, so that the voter stores several batches at once.
   */
  private isForSpareVoter(frame: MemberFrame, to: MemberId): boolean {
    return replaceableKind(frame) === 'committed' && this.voting.isSpare(to);
  }

  flush(): void {
    for (const one of this.waiting.values()) if (one.isUrgent) this.sendAll(one);
    if (this.waiting.size === 0 || this.isTimerSet) return;
    this.isTimerSet = true;
    this.clock.after(2 * STRONG_PIGGYBACK_MS, () => {
      this.isTimerSet = false;
      for (const one of this.waiting.values()) one.isUrgent ||= this.hasWaited(one);
      this.flush();
    });
  }

  /** Also sends the frames that could wait. */
  flushAll(): void {
    for (const one of [...this.waiting.values()]) this.sendAll(one, true);
  }

  /**
   * Sends a member's queued frames. Includes the replaceable frames only once their delay is over,
   * so that newer ones can still replace them.
   */
  private sendAll(one: PendingFrames, isDelayOver = this.hasWaited(one)): void {
    const { to, replaceable } = one;
    const frames = one.frames.splice(0);
    one.isUrgent = false;
    if (replaceable.size === 0 || isDelayOver) {
      this.waiting.delete(to.id);
      frames.push(...replaceable.values());
    }
    for (const message of encodeFrames(frames)) this.send(to, message);
  }

  private hasWaited({ sinceMs }: PendingFrames): boolean {
    return this.clock.monotonicMs() - sinceMs >= STRONG_PIGGYBACK_MS;
  }

  private isAsking(id: MemberId): boolean {
    const untilMs = this.asking.get(id);
    if (untilMs === undefined) return false;
    if (this.clock.monotonicMs() < untilMs) return true;
    this.asking.delete(id);
    return false;
  }
}

function newPendingFrames(to: Member, sinceMs: number): PendingFrames {
  return { to, frames: [], sinceMs, isUrgent: false, replaceable: new Map() };
}

/**
 * Returns a key for frames that a later frame of the same kind makes obsolete: commit indexes, and
 * certificates in one configuration. Returns null for all other frames.
 */
function replaceableKind(frame: MemberFrame): string | null {
  if (frame.frame === 'certificate') return `certified ${frame.certificate.configuration}`;
  return frame.frame === 'raft' && frame.message.type === 'MsgApp' ? 'committed' : null;
}

/** Returns true if the frame carries only a certificate or a commit index. */
function isProgressOnly(frame: MemberFrame): boolean {
  if (frame.frame === 'certificate') return true;
  return (
    frame.frame === 'raft' && frame.message.type === 'MsgApp' && frame.message.entries.length === 0
  );
}
