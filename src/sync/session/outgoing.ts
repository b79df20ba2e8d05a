/**
 * The sending half of a session. Frames are read from their sources only as the peer's credit
 * allows. The credit is `SYNC_CREDIT_BYTES` until the peer grants more. Commits go before chunks.
 */
import { WnError } from '../../core/errors.js';
import { SYNC_CHUNK_CREDIT_BYTES, SYNC_CREDIT_BYTES } from '../../core/limits.js';
import { extendDigest, INITIAL_DIGEST } from './digest.js';
import type { PackedFrame } from './pack.js';
import type { ChunkQueue } from './chunkQueue.js';
import { addRunTo, type SeqRange } from './sentCommits.js';

export class OutgoingStream {
  private readonly sources: Iterator<PackedFrame>[] = [];
  private ready: PackedFrame | null = null;
  private readyChunk: PackedFrame | null = null;
  private credit = SYNC_CREDIT_BYTES;

  /** Digest of all frames sent, with marks in place of blobs. */
  digest: Uint8Array = INITIAL_DIGEST;
  /** False within one process, and once the session follows: no later message has the digest. */
  extendsDigest = true;
  commits = 0;
  readonly ranges = new Map<string, SeqRange>();
  blobs = 0;
  /** Most frames to return at a time. If there are `more`, the caller has to continue. */
  framesPerCallMax = Infinity;

  /** Queues a source after the existing ones. It is read as credit allows. */
  add(frames: Iterable<PackedFrame>): void {
    this.sources.push(frames[Symbol.iterator]());
  }

  /** Adds credit. Throws `invalid` if the peer grants more than allowed. */
  grant(bytes: number): void {
    if (bytes === 0 || this.credit + bytes > SYNC_CHUNK_CREDIT_BYTES) {
      throw new WnError('invalid', `credit of ${bytes} bytes beyond what was sent`);
    }
    this.credit += bytes;
  }

  /** Returns the frames that can be sent now, in order. */
  frames(): readonly Uint8Array[] {
    const frames: Uint8Array[] = [];
    while (frames.length < this.framesPerCallMax && this.more) {
      frames.push(this.charge(this.ready!));
      this.ready = null;
    }
    return frames;
  }

  /** The next BLOB frame of `queue`, or null if none can be sent now. */
  nextChunk(queue: ChunkQueue): Uint8Array | null {
    if (!this.drained) return null;
    const next = (this.readyChunk ??= queue.next());
    if (next === null || next.frame.byteLength > this.credit) return null;
    this.readyChunk = null;
    return this.charge(next);
  }

  private charge({ frame, mark, commits, blobs, runs = [] }: PackedFrame): Uint8Array {
    this.credit -= frame.byteLength;
    if (this.extendsDigest) this.digest = extendDigest(this.digest, mark ?? frame);
    this.commits += commits;
    for (const run of runs) addRunTo(this.ranges, run);
    this.blobs += blobs;
    return frame;
  }

  /** True if another frame can be sent now. */
  get more(): boolean {
    const next = this.peek();
    return next !== null && next.frame.byteLength <= this.credit;
  }

  /** True if no commit is left to send. */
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
