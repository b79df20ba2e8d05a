/**
 * Tells the peer which files this side couldn't write, so that a sender doesn't take stored commits
 * for written files. A side without such trouble sends nothing, so a session without FILES ends
 * the earlier report. The answering side writes its files after the session, and sends FILES before it
 * closes the connection. The dialler waits for that if it has sent data, or has received a FILES.
 */
import { equalBytes } from '../../core/bytes.js';
import type { SyncEffect } from './effects.js';
import { encodeMessage, type MessageOf } from './frames.js';

export type FileTrouble = Omit<MessageOf<'files'>, 'type'>;

/** Earlier versions take each notice for an unknown message, and allow only so many of those. */
const UNANSWERED_MAX = 8;

/** Null for the notice that says that the trouble is over. */
export function troubleIn({ unwritten, total, failure }: FileTrouble): FileTrouble | null {
  return total === 0 && failure === null ? null : { unwritten, total, failure };
}

export function fileNotice(trouble: FileTrouble | null): Uint8Array {
  return encodeMessage({ type: 'files', unwritten: [], total: 0, failure: null, ...trouble });
}

export class FileNotices {
  ofPeer: FileTrouble | null = null;
  private last: Uint8Array | null = null;
  private left = UNANSWERED_MAX;

  constructor(private readonly own: (() => FileTrouble | null) | undefined) {}

  /** A notice, if something has changed since the last one. */
  due(): readonly SyncEffect[] {
    const trouble = this.left > 0 ? (this.own?.() ?? null) : undefined;
    if (trouble === undefined || (trouble === null && this.last === null)) return [];
    const frame = fileNotice(trouble);
    return this.last !== null && equalBytes(frame, this.last) ? [] : this.send(frame);
  }

  /** A session that stays open answers the first notice, to show that it knows the message. */
  take(message: MessageOf<'files'>, staysOpen: boolean): readonly SyncEffect[] {
    this.ofPeer = troubleIn(message);
    this.left = Infinity;
    if (staysOpen && this.last === null) return this.send(fileNotice(this.own?.() ?? null));
    return this.due();
  }

  private send(frame: Uint8Array): readonly SyncEffect[] {
    this.last = frame;
    this.left -= 1;
    return [{ do: 'send', frame }];
  }
}
