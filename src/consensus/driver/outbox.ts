/**
 * Batches frames for other members into messages. Urgent frames leave at once. Certificates and
 * commit indexes may wait a moment, and only the newest of each kind is sent, because each costs
 * the receiver signature checks. Entries also wait for voters that the majority can do without
 * ("thrifty": Moraru et al., SOSP 2013).
 */
import { STRONG_RESUBMIT_MS, STRONG_PIGGYBACK_MS } from '../limits.js';
import type { Clock } from '../../core/ports.js';
import type { Member, MemberId } from '../strong/types.js';
import type { VoteSigner } from './voteSigner.js';
import { encodeFrames, type Frame } from './wire.js';

interface Waiting {
  readonly to: Member;
  readonly frames: Frame[];
  readonly sinceMs: number;
  isUrgent: boolean;
  /** The newest frame of each kind that may be replaced. */
  readonly words: Map<string, Frame>;
}

export class Outbox {
  private readonly waiting = new Map<MemberId, Waiting>();
  /**
   * Members that recently asked for something, and until when they probably wait for the answer.
   */
  private readonly asking = new Map<MemberId, number>();
  private isTimed = false;

  constructor(
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
    private readonly send: (to: Member, message: Uint8Array) => void,
    private readonly voting: Pick<VoteSigner, 'settlesChange' | 'isSpare'>,
  ) {}

  /** Records that a member passed on a request, so that it gets its answer without delay. */
  heard(frame: Frame, from: MemberId): void {
    const isAsking =
      frame.frame === 'forward' ||
      (frame.frame === 'raft' && frame.message.type === 'MsgReadIndex');
    if (isAsking) this.asking.set(from, this.clock.monotonicMs() + STRONG_RESUBMIT_MS);
  }

  add(to: Member, frame: Frame): void {
    const waiting = this.waiting.get(to.id) ?? newWaiting(to, this.clock.monotonicMs());
    this.waiting.set(to.id, waiting);
    const said = whatIsSaid(frame);
    if (said !== null) waiting.words.delete(said);
    const mayWait = (isWord(frame) || this.isSpared(frame, to.id)) && !this.isAsking(to.id);
    if (mayWait && said !== null && isWord(frame) && !this.isKept(frame)) {
      waiting.words.set(said, frame);
    } else {
      waiting.frames.push(frame);
      waiting.isUrgent ||= !mayWait;
    }
  }

  private isKept(frame: Frame): boolean {
    return frame.frame === 'certificate' && this.voting.settlesChange(frame.certificate);
  }

  /**
   * Returns true for entries to a voter that the majority can do without; it then gets several
   * batches as one.
   */
  private isSpared(frame: Frame, to: MemberId): boolean {
    return whatIsSaid(frame) === 'committed' && this.voting.isSpare(to);
  }

  flush(): void {
    for (const one of this.waiting.values()) if (one.isUrgent) this.sendAll(one);
    if (this.waiting.size === 0 || this.isTimed) return;
    this.isTimed = true;
    this.clock.after(2 * STRONG_PIGGYBACK_MS, () => {
      this.isTimed = false;
      for (const one of this.waiting.values()) one.isUrgent ||= this.hasWaited(one);
      this.flush();
    });
  }

  /**
   * Sends waiting frames. Replaceable ones go along only after their delay, since sending them each
   * time would save nothing.
   */
  private sendAll(one: Waiting): void {
    const { to, words } = one;
    const frames = one.frames.splice(0);
    one.isUrgent = false;
    if (words.size === 0 || this.hasWaited(one)) {
      this.waiting.delete(to.id);
      frames.push(...words.values());
    }
    for (const message of encodeFrames(frames)) this.send(to, message);
  }

  private hasWaited({ sinceMs }: Waiting): boolean {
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

function newWaiting(to: Member, sinceMs: number): Waiting {
  return { to, frames: [], sinceMs, isUrgent: false, words: new Map() };
}

/**
 * Returns a key for frames that a later frame of the same kind makes obsolete: commit indexes, and
 * certificates in one configuration. Returns null for all other frames.
 */
function whatIsSaid(frame: Frame): string | null {
  if (frame.frame === 'certificate') return `certified ${frame.certificate.configuration}`;
  return frame.frame === 'raft' && frame.message.type === 'MsgApp' ? 'committed' : null;
}

/** Returns true if the frame carries only a certificate or a commit index. */
function isWord(frame: Frame): boolean {
  if (frame.frame === 'certificate') return true;
  return (
    frame.frame === 'raft' && frame.message.type === 'MsgApp' && frame.message.entries.length === 0
  );
}
