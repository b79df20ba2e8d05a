/**
 * Remembers answered requests, so that a repeated request isn't done twice. An answer is kept while
 * a repeat could still be accepted, or until there are too many. Then the oldest are dropped, and
 * their authors' requests with the same or older timestamps are refused as `forgotten`.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { hex, id, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { fromHex } from '../../core/bytes.js';
import { assert } from '../../core/errors.js';
import { encodeRecord } from '../../core/model/frame.js';
import type { DeviceId } from '../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { STRONG_REMEMBERED_REQUESTS_MAX, STRONG_STAMP_AGE_MAX_MS } from '../limits.js';
import type { StrongState } from './state.js';
import type { CheckpointRecords } from './storedRecords.js';
import { Trie } from './trie.js';
import type { RequestId } from './types.js';

/** How long an answer is remembered. After this time, a repeat is rejected as `stale` anyway. */
const REMEMBERED_MS = STRONG_STAMP_AGE_MAX_MS + CLOCK_AHEAD_MAX_MS;

export type DedupState = Pick<StrongState, 'answered' | 'floors'>;

/** An answered request, kept to recognize repeats. */
const ANSWERED = record('answer', {
  /** The request's id. */
  key: hex('id of a request'),
  index: uint('index of an answer'),
  timeMs: uint('time of an answer'),
  author: id('author'),
  hlcMs: uint('stamp of a request'),
});
export type AnsweredRequest = Decoded<typeof ANSWERED>;

/** The offset of the request's id in a record, after the CBOR headers of the array and the id. */
export const ANSWER_KEY_OFFSET = 3;

/** A persistent queue (Okasaki 1998, §5.2); `back` has the newest item first. */
interface Queue {
  readonly front: Cell | null;
  readonly back: Cell | null;
}

interface Cell {
  readonly item: AnsweredRequest;
  readonly next: Cell | null;
}

/**
 * An immutable collection of answered requests, oldest first: those stored in the last checkpoint,
 * then those added since.
 */
export class AnsweredRequests {
  static readonly none = new AnsweredRequests(null, 0, Trie.empty(), { front: null, back: null });

  private constructor(
    private readonly stored: CheckpointRecords | null,
    /** The number of stored answers that were dropped. */
    private readonly dropped: number,
    private readonly later: Trie<AnsweredRequest>,
    private readonly queue: Queue,
  ) {}

  static stored(records: CheckpointRecords): AnsweredRequests {
    const { later, queue } = AnsweredRequests.none;
    return new AnsweredRequests(records, 0, later, queue);
  }

  get size(): number {
    return this.left + this.later.size;
  }

  private get left(): number {
    return (this.stored?.count ?? 0) - this.dropped;
  }

  get(request: RequestId): AnsweredRequest | undefined {
    const later = this.later.get(request);
    if (later !== undefined || this.left === 0) return later;
    const place = this.stored?.find(fromHex(request)) ?? -1;
    return place < this.dropped ? undefined : this.decoded(place);
  }

  get oldest(): AnsweredRequest | undefined {
    return this.left > 0 ? this.decoded(this.dropped) : this.queue.front?.item;
  }

  with(item: AnsweredRequest): AnsweredRequests {
    const { stored, dropped, later, queue } = this;
    return new AnsweredRequests(stored, dropped, later.with(item.key, item), pushed(queue, item));
  }

  withoutOldest(): AnsweredRequests {
    const { stored, dropped, later, queue, oldest } = this;
    if (oldest === undefined) return this;
    if (this.left > 0) return new AnsweredRequests(stored, dropped + 1, later, queue);
    return new AnsweredRequests(null, 0, later.without(oldest.key), shifted(queue));
  }

  /** Yields the framed records of a checkpoint. */
  *records(): Generator<Uint8Array> {
    const { stored } = this;
    for (let place = this.dropped; place < (stored?.count ?? 0); place++)
      yield stored!.record(place);
    for (const item of inOrder(this.queue)) {
      yield encodeRecord(encodeCanonical(ANSWERED.encode(item)));
    }
  }

  private decoded(place: number): AnsweredRequest {
    assert(
      this.stored !== null,
      () => `stored answer ${place} was read, but no checkpoint is loaded`,
    );
    return ANSWERED.decode(decodeCanonical(this.stored.payload(place)));
  }
}

/** Adds an answer to `memory` and drops answers that are too old or too many. */
export function rememberAnswer(
  memory: DedupState,
  item: AnsweredRequest,
  most = STRONG_REMEMBERED_REQUESTS_MAX,
): DedupState {
  let answered = memory.answered.with(item);
  let { floors } = memory;
  for (let { oldest } = answered; oldest !== undefined; { oldest } = answered) {
    const isOld = oldest.timeMs + REMEMBERED_MS < item.timeMs;
    if (!isOld && answered.size <= most) break;
    answered = answered.withoutOldest();
    const { author, hlcMs } = oldest;
    if (!isOld && !mayBeEvicted({ floors }, author, hlcMs)) floors = floors.with(author, hlcMs);
  }
  return { answered, floors };
}

/** Returns true if the answer to such a request may have been dropped for lack of space. */
export function mayBeEvicted(
  { floors }: Pick<DedupState, 'floors'>,
  author: DeviceId,
  hlcMs: number,
): boolean {
  return hlcMs <= (floors.get(author) ?? -1);
}

/**
 * Returns true if such a request may have been answered by an entry that is no longer remembered.
 */
export function mayBeEvictedOrExpired(
  state: Pick<StrongState, 'timeMs' | 'floors'>,
  author: DeviceId,
  hlcMs: number,
): boolean {
  return hlcMs < state.timeMs - STRONG_STAMP_AGE_MAX_MS || mayBeEvicted(state, author, hlcMs);
}

function* inOrder({ front, back }: Queue): Generator<AnsweredRequest> {
  for (let cell = front; cell !== null; cell = cell.next) yield cell.item;
  for (let cell = reversed(back); cell !== null; cell = cell.next) yield cell.item;
}

/**
 * Invariant: `front` is empty only if the whole queue is, so the oldest item is always available.
 */
function pushed({ front, back }: Queue, item: AnsweredRequest): Queue {
  if (front === null) return { front: { item, next: null }, back: null };
  return { front, back: { item, next: back } };
}

function shifted({ front, back }: Queue): Queue {
  const rest = front?.next ?? null;
  return rest === null ? { front: reversed(back), back: null } : { front: rest, back };
}

function reversed(cell: Cell | null): Cell | null {
  let turned: Cell | null = null;
  for (let at = cell; at !== null; at = at.next) turned = { item: at.item, next: turned };
  return turned;
}
