/**
 * The sending side of announcements. A peer that has other sources says with ANNOUNCE which commits
 * it doesn't want unasked. It gets an OFFER for those, and answers with a FETCH, or with an OFFER of
 * its own once it has them from elsewhere. `fetcher.ts` is the other side.
 */
import { slicesOf } from '../../core/collections.js';
import { SYNC_HEADS_PER_PAGE } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { LogName } from './commitSources.js';
import { encodeMessage, type MessageOf } from './frames.js';
import type { VectorComparison } from './handshake.js';
import { applyDifference, HeadsVector, logKey, type LogHeads } from './have.js';
import type { AdvertisedLogHead } from './store.js';

const HEAD_DIGITS = 16;
/** A peer that never answers must not use up the memory. Merging marks only delays entries. */
const MARKS_PER_LOG_MAX = 16;
/** The ticks, one a second, in which offers that may wait gather for one message. */
const GATHER_TICKS = 5;

export function offerFrames(heads: readonly AdvertisedLogHead[]): readonly Uint8Array[] {
  return pagesOf(heads).map((logs) => encodeMessage({ type: 'offer', logs }));
}

/** `heads` are what the sender has. A seq of -1 stands for nothing of that log. */
export function fetchFrames(
  heads: readonly AdvertisedLogHead[],
  isLasting = false,
): readonly Uint8Array[] {
  const pages = heads.length === 0 ? [[]] : pagesOf(heads);
  return pages.map((logs, at) =>
    encodeMessage({ type: 'fetch', logs, last: at === pages.length - 1, isLasting }),
  );
}

export function pagesOf(heads: readonly AdvertisedLogHead[]): readonly (readonly LogHeads[])[] {
  const logs = [...new Map(heads.map((head) => [logKey(head), head]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { dev, epoch, seq, head }]) => {
      return { dev, epoch, heads: seq < 0 ? [] : [{ seq, head: head.slice(0, HEAD_DIGITS) }] };
    });
  return slicesOf(logs, SYNC_HEADS_PER_PAGE);
}

export function newestHeadOf({ dev, epoch, heads: [newest] }: LogHeads): AdvertisedLogHead | null {
  return newest === undefined ? null : { dev, epoch, ...newest };
}

/** The peer's last ANNOUNCE, and its lasting FETCHes since. */
export class PeerAnnounceRule {
  all = false;
  hasHub = false;
  /** The keys of logs that the peer wants unasked all the same. */
  readonly lasting = new Set<string>();
  private authors: ReadonlySet<DeviceId> = new Set();

  take({ all, authors, hasHub }: MessageOf<'announce'>): void {
    this.all = all;
    this.hasHub = hasHub;
    this.lasting.clear();
    this.authors = new Set(authors);
  }

  covers(log: LogName): boolean {
    return (this.all || this.authors.has(log.dev)) && !this.lasting.has(logKey(log));
  }
}

/** Holds back the commits of a first exchange until the peer has said what it still lacks. */
export class AwaitedFetch {
  private readonly newer = new Map<string, LogHeads>();

  constructor(private readonly compared: VectorComparison) {}

  /** Returns the peer's present vector after the last page, and null before. */
  take({ logs, last }: MessageOf<'fetch'>): HeadsVector | null {
    const { ours, theirs } = this.compared;
    for (const log of logs)
      if (ours.get(logKey(log)) !== undefined) this.newer.set(logKey(log), log);
    return last ? applyDifference(theirs, HeadsVector.of([...this.newer.values()])) : null;
  }
}

interface OfferedLog {
  /** What the peer has of the log. */
  peerHead: AdvertisedLogHead | undefined;
  /** Entries of the strong log after `strongIndex` may rest on the commits up to `seq`. Oldest first. */
  marks: { seq: number; readonly strongIndex: number }[];
}

/** The commits that were offered, and that the peer has neither fetched nor got from elsewhere. */
export class OfferedCommits {
  private readonly logs = new Map<string, OfferedLog>();
  private readonly wanted = new Set<string>();
  private readonly unsent: AdvertisedLogHead[] = [];
  /** The ticks that `unsent` may still wait. */
  private ticksLeft = GATHER_TICKS;

  get needsTicks(): boolean {
    return this.unsent.length > 0;
  }

  get isEmpty(): boolean {
    return this.logs.size === 0;
  }

  /** The last entry that rests on none of these commits. */
  get coveredStrongIndex(): number {
    let index = Infinity;
    for (const { marks } of this.logs.values()) index = Math.min(index, marks[0]!.strongIndex);
    return index;
  }

  *peerHeads(): Iterable<readonly [key: string, head: AdvertisedLogHead | undefined]> {
    for (const [key, { peerHead }] of this.logs) yield [key, peerHead];
  }

  has(key: string): boolean {
    return this.logs.has(key);
  }

  add(head: AdvertisedLogHead, peerHead: AdvertisedLogHead | undefined, strongIndex: number): void {
    const log = this.logs.getOrInsertComputed(logKey(head), () => ({ peerHead, marks: [] }));
    const last = log.marks.at(-1);
    if (last && (last.strongIndex === strongIndex || log.marks.length >= MARKS_PER_LOG_MAX))
      last.seq = Math.max(last.seq, head.seq);
    else log.marks.push({ seq: head.seq, strongIndex });
    if (head.head !== '') this.unsent.push(head);
  }

  /** Records that the peer has this commit. Returns true if that closes an offer. */
  noteHeld(head: AdvertisedLogHead): boolean {
    const key = logKey(head);
    const log = this.logs.get(key);
    if (log === undefined || head.seq <= (log.peerHead?.seq ?? -1)) return false;
    log.peerHead = head;
    log.marks = log.marks.filter(({ seq }) => seq > head.seq);
    if (log.marks.length > 0) return false;
    this.wanted.delete(key);
    return this.logs.delete(key);
  }

  /** Has the offered commits of a log sent. Returns false if there are none. */
  want(key: string): boolean {
    if (this.logs.has(key)) this.wanted.add(key);
    return this.logs.has(key);
  }

  /** Removes the wanted logs, and returns what the peer has of each. */
  takeWanted(): ReadonlyMap<string, AdvertisedLogHead | undefined> {
    const heads = new Map([...this.wanted].map((key) => [key, this.logs.get(key)?.peerHead]));
    for (const key of this.wanted) this.logs.delete(key);
    this.wanted.clear();
    return heads;
  }

  tick(): void {
    if (this.needsTicks) this.ticksLeft -= 1;
  }

  /** Ends the wait of the offers that were added so far. */
  hurry(): void {
    if (this.needsTicks) this.ticksLeft = 0;
  }

  /** The OFFERs that are due. */
  frames(): readonly Uint8Array[] {
    if (this.ticksLeft > 0) return [];
    this.ticksLeft = GATHER_TICKS;
    return offerFrames(this.unsent.splice(0));
  }
}
