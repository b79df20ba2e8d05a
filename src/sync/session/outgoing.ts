/**
 * The sending half of a session. Frames are read from their sources only as the peer's credit
 * allows. The credit is `SYNC_CREDIT_BYTES` until the peer grants more.
 */
import { WnError } from '../../core/errors.js';
import { SYNC_CREDIT_BYTES } from '../../core/limits.js';
import { extendDigest, INITIAL_DIGEST } from './digest.js';
import type { PackedFrame } from './pack.js';

export class OutgoingStream {
  private readonly sources: Iterator<PackedFrame>[] = [];
  private ready: PackedFrame | null = null;
  private credit = SYNC_CREDIT_BYTES;

  /** Digest of all frames sent, with marks in place of blobs. */
  digest: Uint8Array = INITIAL_DIGEST;
  commits = 0;
  blobs = 0;
  /** Number of requested chunks that aren't held here. */
  absent = 0;
  /** Most frames to return at a time. If there are `more`, the caller has to continue. */
  framesPerCallMax = Infinity;

  /** Queues a source after the existing ones. It is read as credit allows. */
  add(frames: Iterable<PackedFrame>): void {
    this.sources.push(frames[Symbol.iterator]());
  }

  /** Adds credit. Throws `invalid` if the peer grants more than allowed. */
  grant(bytes: number, creditMax: number): void {
    if (bytes === 0 || this.credit + bytes > creditMax) {
      throw new WnError('invalid', `credit of ${bytes} bytes beyond what was sent`);
    }
    this.credit += bytes;
  }

  /** Returns the frames that can be sent now, in order. */
  frames(): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    while (frames.length < this.framesPerCallMax && this.more) {
      const next = this.peek();
      if (next === null) break;
      this.credit -= next.frame.byteLength;
      this.digest = extendDigest(this.digest, next.mark ?? next.frame);
      this.commits += next.commits;
      this.blobs += next.blobs;
      if (next.mark !== undefined && next.blobs === 0) this.absent += 1;
      this.ready = null;
      frames.push(next.frame);
    }
    return frames;
  }

  /** True if another frame can be sent now. */
  get more(): boolean {
    const next = this.peek();
    return next !== null && next.frame.byteLength <= this.credit;
  }

  /** True if nothing is left to send. */
  get drained(): boolean {
    return this.peek() === null;
  }

  /** Closes sources that weren't read to the end. */
  stop(): void {
    for (const source of this.sources.splice(0)) source.return?.();
    this.ready = null;
  }

  private peek(): PackedFrame | null {
    while (this.ready === null) {
      const source = this.sources[0];
      if (source === undefined) return null;
      const next = source.next();
      if (next.done === true) this.sources.shift();
      else this.ready = next.value;
    }
    return this.ready;
  }
}
