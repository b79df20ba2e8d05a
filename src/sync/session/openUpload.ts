/**
 * Follows the chunks that the peer has asked for, until it confirms that it has stored them all. A
 * receipt for commits says nothing about their content, and RECEIVED leaves out the last bytes.
 */
import type { Confirmations } from './vouching.js';
import { SYNC_WANTS_PER_PAGE } from '../../core/limits.js';

export interface UploadProgress {
  /** The chunks that the peer has asked for, and that haven't left yet. */
  readonly unsent: ReadonlySet<string>;
  /** Those that have left, and that the peer hasn't confirmed. */
  readonly sent: ReadonlySet<string>;
  /** True if a WANT was a full page, so that the peer probably lacks further chunks. */
  readonly mayAskMore: boolean;
}

/** A session that follows uploads asks no other CONFIRM, so one id is enough. */
const CONFIRM_ID = 0;

export class OpenUpload implements UploadProgress {
  readonly unsent = new Set<string>();
  readonly sent = new Set<string>();
  mayAskMore = false;
  private isAsking = false;

  /** Asks at once, because an earlier session may have ended in the middle of an upload. */
  constructor(private readonly confirmations: Confirmations) {
    this.ask();
  }

  get isEmpty(): boolean {
    return this.unsent.size + this.sent.size === 0;
  }

  noteWant(hashes: readonly string[], isHeld: (hash: string) => boolean): void {
    for (const hash of hashes) if (isHeld(hash)) this.unsent.add(hash);
    this.mayAskMore ||= hashes.length >= SYNC_WANTS_PER_PAGE;
    if (!this.isEmpty) this.ask();
  }

  noteSent(hash: string): void {
    if (this.unsent.delete(hash)) this.sent.add(hash);
  }

  /** The peer answers only once it awaits no chunk, so the answer covers every WANT before it. */
  noteConfirmed(): void {
    [this.isAsking, this.mayAskMore] = [false, false];
    this.unsent.clear();
    this.sent.clear();
  }

  private ask(): void {
    if (!this.isAsking) this.confirmations.ask(CONFIRM_ID, true);
    this.isAsking = true;
  }
}
