/**
 * What the peer of a following session holds. It is kept as this side's own vector, which all
 * sessions share, and the few logs in which the peer differs from that.
 */
import { lastSeqOf } from './commitSources.js';
import {
  differingKeys,
  logKey,
  mergeVectors,
  runsBeyond,
  vectorEntries,
  type HeadsVector,
  type LogHeads,
} from './have.js';
import type { AdvertisedLogHead, CommitRun, SyncStoreQueries } from './store.js';

export class PeerPosition {
  /** By `logKey`. Undefined for a log that the peer lacks. */
  private readonly exceptions = new Map<string, AdvertisedLogHead | undefined>();

  constructor(
    private readonly store: Pick<SyncStoreQueries, 'offered' | 'since'>,
    private base: HeadsVector,
  ) {}

  /** The peer's newest commit of a log. Its `head` may be cut short, or empty if it isn't known. */
  get(key: string): AdvertisedLogHead | undefined {
    if (this.exceptions.has(key)) return this.exceptions.get(key);
    const log = this.base.get(key);
    const oldest = log?.heads.at(-1);
    return log && oldest && { dev: log.dev, epoch: log.epoch, ...oldest };
  }

  /** Notes that the peer has, or will get, a log up to this commit. */
  record(head: AdvertisedLogHead): void {
    const key = logKey(head);
    if ((this.get(key)?.seq ?? -1) < head.seq) this.exceptions.set(key, head);
  }

  /** Goes back to what `get` returned earlier. */
  restore(key: string, head: AdvertisedLogHead | undefined): void {
    this.exceptions.set(key, head);
  }

  /** All logs by `logKey`, in a new map. Don't call this for each commit. */
  all(): Map<string, AdvertisedLogHead> {
    const all = new Map(vectorEntries(this.base).map((head) => [logKey(head), head]));
    for (const [key, head] of this.exceptions) {
      if (head === undefined) all.delete(key);
      else all.set(key, head);
    }
    return all;
  }

  /** The runs that the peer lacks. Other sessions may get the same objects. */
  missing(): Iterable<CommitRun> {
    const { store, exceptions } = this;
    const own = store.offered?.();
    if (own === undefined) return store.since([...this.all().values()], true);
    for (const key of own.unsharedKeys(this.base)) exceptions.set(key, this.get(key));
    this.base = own;
    const theirs: AdvertisedLogHead[] = [];
    const among: LogHeads[] = [];
    for (const [key, head] of exceptions) {
      const log = own.get(key);
      if (isSame(log, head)) exceptions.delete(key);
      else if (log !== undefined) {
        among.push(log);
        if (head !== undefined) theirs.push(head);
      }
    }
    return among.length === 0 ? [] : store.since(theirs, true, among);
  }
}

/**
 * What a first exchange has sent. That can be less than this side's vector, which also names pending
 * commits. A follower must get those once they are folded.
 */
export class FirstExchange {
  private readonly sentSeqs = new Map<string, number>();
  private peerVector: HeadsVector | null = null;

  constructor(
    private readonly store: Pick<
      SyncStoreQueries,
      'offered' | 'since' | 'sinceWithWaiting' | 'headsAt'
    >,
  ) {}

  /**
   * Yields the runs for a peer that is known or assumed to have `theirs`. A pull also gets the commits
   * that wait for an entry here. It may come before a removal, which voids all that it has missed.
   */
  *runsBeyond(theirs: HeadsVector, isPull = false): Iterable<CommitRun> {
    const withWaiting = isPull ? this.store.sinceWithWaiting?.(theirs) : null;
    for (const run of withWaiting ?? runsBeyond(this.store, theirs)) {
      this.sentSeqs.set(logKey(run), lastSeqOf(run));
      yield run;
    }
  }

  /** Call this if the peer's FETCH shows that it has got commits from elsewhere. */
  noteFetch(theirs: HeadsVector): void {
    this.peerVector = theirs;
  }

  /** The logs of which the peer still lacks commits that `ours` names, with the last seq that it has. */
  unsent(ours: HeadsVector, theirs: HeadsVector): readonly { key: string; seq: number }[] {
    const [both, before] = [mergeVectors(ours, theirs), this.peerVector ?? theirs];
    return differingKeys(both, before).flatMap((key) => {
      const seq = Math.max(this.sentSeqs.get(key) ?? -1, before.get(key)?.heads[0]?.seq ?? -1);
      return (both.get(key)?.heads.at(-1)?.seq ?? -1) > seq ? { key, seq } : [];
    });
  }

  /** The peer's position after the exchange. Frees what was recorded. */
  end(ours: HeadsVector, theirs: HeadsVector): PeerPosition {
    const { store, sentSeqs } = this;
    const position = new PeerPosition(store, mergeVectors(ours, theirs));
    for (const { key, seq } of this.unsent(ours, theirs)) {
      const merged = position.get(key)!;
      const [head = ''] = seq < 0 ? [] : store.headsAt(merged.dev, merged.epoch, seq);
      position.restore(key, seq < 0 ? undefined : { ...merged, seq, head });
    }
    sentSeqs.clear();
    this.peerVector = null;
    return position;
  }
}

function isSame(own: LogHeads | undefined, theirs: AdvertisedLogHead | undefined): boolean {
  const newest = own?.heads[0];
  if (newest === undefined || theirs === undefined) return newest === theirs;
  return newest.seq === theirs.seq && (theirs.head === '' || theirs.head.startsWith(newest.head));
}
