/** The chunks that the peer has asked for. The shortest WANT goes first, so a photo passes a video. */
import { WnError } from '../../core/errors.js';
import { SYNC_ABSENT_BLOBS_MAX, SYNC_WANTS_PER_PAGE } from '../../core/limits.js';
import { FEW_CHUNKS, type ChunkShare } from './chunkReservations.js';
import { packBlobs, type PackedFrame } from './pack.js';
import type { SyncStoreQueries } from './store.js';

/** Most chunks that a side may have asked for at a time. */
export const OPEN_WANTS_MAX = 2 * SYNC_WANTS_PER_PAGE;

const NO_CHUNKS = { readBlob: () => null };

export class ChunkQueue {
  /** Number of requested chunks that aren't held here. */
  absent = 0;
  /** The first of those chunks. */
  readonly absentHashes = new Set<string>();
  length = 0;
  /** Gets each chunk that leaves the queue. */
  onNext: ((hash: string) => void) | null = null;
  private readonly wants: string[][] = [];

  constructor(
    private readonly store: Pick<SyncStoreQueries, 'readBlob' | 'holdsBlob'>,
    /** True for a chunk that the peer has no room for. */
    private readonly isDeclined: (hash: string) => boolean,
    /** Set if the peer is an anchor, which needs no chunk that goes to another anchor. */
    private readonly share?: ChunkShare,
  ) {}

  /** Throws `invalid` for too many. */
  add(hashes: readonly string[]): void {
    this.length += hashes.length;
    if (this.length > OPEN_WANTS_MAX) throw new WnError('invalid', 'a WANT out of turn');
    const longer = this.wants.findIndex(({ length }) => length > hashes.length);
    this.wants.splice(longer === -1 ? this.wants.length : longer, 0, hashes.toReversed());
    if (hashes.length > FEW_CHUNKS)
      this.share?.reserve(hashes.filter((hash) => this.store.holdsBlob(hash)));
  }

  next(): PackedFrame | null {
    const hash = this.wants[0]?.pop();
    if (hash === undefined) return null;
    if (this.wants[0]?.length === 0) this.wants.shift();
    this.length -= 1;
    this.onNext?.(hash);
    const isLeft = this.isDeclined(hash) || this.share?.leaves(hash) === true;
    const [packed = null] = packBlobs(isLeft ? NO_CHUNKS : this.store, [hash]);
    if (packed?.blobs !== 0 || isLeft) return packed;
    this.absent += 1;
    if (this.absentHashes.size < SYNC_ABSENT_BLOBS_MAX) this.absentHashes.add(hash);
    return packed;
  }
}
