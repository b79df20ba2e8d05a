/**
 * Version vectors: the newest commits that a replica holds of each log. Both sides compute the same
 * vectors, so they can refer to one by its hash and send only differences. Commit ids are cut to 8
 * bytes, which detects a fork but doesn't prove it.
 */
import { concat } from '../../core/bytes.js';
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { hash } from '../../core/model/crypto.js';
import type { DeviceId, Epoch } from '../../core/model/ids.js';
import { SYNC_FORK_BRANCHES_MAX } from '../../core/limits.js';
import {
  HeadsVector,
  logKey,
  type BranchHead,
  type LogHeads,
  type VectorPart,
} from './headsVector.js';
import type { AdvertisedLogHead, CommitRun, SyncStoreQueries } from './store.js';
import { hex, id, list, record, uint, validated, type Codec } from '../../core/encoding/codec.js';
import { compareStrings } from '../../core/collections.js';

export const EPOCH_BYTES = 8;
const HEAD_BYTES = 8;

export { HeadsVector, logKey, type BranchHead, type LogHeads };

export const EMPTY_VECTOR: HeadsVector = HeadsVector.of([]);

/** Orders heads by descending seq, so that cutting to `SYNC_FORK_BRANCHES_MAX` keeps the newest. */
export function compareNewestHeadFirst(a: BranchHead, b: BranchHead): number {
  return b.seq - a.seq || compareStrings(a.head, b.head);
}

export function vectorOf(entries: readonly AdvertisedLogHead[]): HeadsVector {
  const logs = [...Map.groupBy(entries, logKey).values()].map((ofLog) => {
    const { dev, epoch } = ofLog[0]!;
    const heads = ofLog.map(({ seq, head }) => ({ seq, head: head.slice(0, 2 * HEAD_BYTES) }));
    return {
      dev,
      epoch,
      heads: heads.sort(compareNewestHeadFirst).slice(0, SYNC_FORK_BRANCHES_MAX),
    };
  });
  return HeadsVector.of(logs);
}

/** Remembers the result for as long as the part lives, since many vectors share it. */
function oncePerPart<T>(make: (logs: readonly LogHeads[]) => T): (vector: HeadsVector) => T[] {
  const results = new WeakMap<VectorPart, T>();
  const resultOf = (part: VectorPart): T =>
    results.getOrInsertComputed(part, () => make([...part.values()]));
  return ({ parts }) => parts.filter(({ size }) => size > 0).map(resultOf);
}

const entriesOfParts = oncePerPart((logs) =>
  logs.flatMap(({ dev, epoch, heads }) =>
    heads.map(({ seq, head }) => ({ dev, epoch, seq, head })),
  ),
);

export function vectorEntries(vector: HeadsVector): readonly AdvertisedLogHead[] {
  return new Array<AdvertisedLogHead>().concat(...entriesOfParts(vector));
}

/** Encodes a log's heads for messages and for the hash of a vector. */
export const LOG_HEADS_CODEC: Codec<LogHeads> = record('log', {
  dev: id('device'),
  epoch: id('epoch', EPOCH_BYTES),
  heads: validated(
    list(
      'branches of one log',
      record('head', { seq: uint('seq'), head: hex('head', HEAD_BYTES) }),
      SYNC_FORK_BRANCHES_MAX,
    ),
    (heads) =>
      heads.every((head, at) => at === 0 || compareNewestHeadFirst(heads[at - 1]!, head) < 0),
    'heads out of order',
  ),
});

const encodingsOfParts = oncePerPart((logs) =>
  concat(logs.map((log) => encodeCanonical(LOG_HEADS_CODEC.encode(log)))),
);
/** Turns the first byte of a number in CBOR into that of a list of this length. */
const CBOR_LIST = 0x80;

/** Returns 32 bytes that identify a vector: the hash of the list of its logs. */
export function vectorHash(vector: HeadsVector): Uint8Array {
  const listHead = Uint8Array.from(encodeCanonical(vector.size));
  listHead[0]! |= CBOR_LIST;
  return hash('wn/frontier/1', concat([listHead, ...encodingsOfParts(vector)]));
}

function sameHeads(a: readonly BranchHead[], b: readonly BranchHead[]): boolean {
  return (
    a.length === b.length &&
    a.every((head, at) => head.seq === b[at]?.seq && head.head === b[at]?.head)
  );
}

function headsIn(vector: HeadsVector, key: string): readonly BranchHead[] {
  return vector.get(key)?.heads ?? [];
}

/** The keys of the logs whose heads differ. */
export function differingKeys(a: HeadsVector, b: HeadsVector): readonly string[] {
  return a.unsharedKeys(b).filter((key) => !sameHeads(headsIn(a, key), headsIn(b, key)));
}

/** Returns the logs in which `vector` differs from `basis`. Logs missing in `vector` have no heads. */
export function vectorDifference(vector: HeadsVector, basis: HeadsVector): HeadsVector {
  return HeadsVector.of(
    differingKeys(vector, basis).map((key) => vector.get(key) ?? { ...basis.get(key)!, heads: [] }),
  );
}

/** Applies a difference to `basis`. */
export function applyDifference(basis: HeadsVector, delta: HeadsVector): HeadsVector {
  return basis.with(delta.unsharedKeys(EMPTY_VECTOR), (key) =>
    headsIn(delta, key).length > 0 ? delta.get(key) : undefined,
  );
}

/** Returns a vector that equals `vector`, and shares with `other` all that is equal in both. */
export function sharingWith(vector: HeadsVector, other: HeadsVector): HeadsVector {
  return other.with(differingKeys(vector, other), (key) => vector.get(key));
}

/** Counts heads for the size limits of pages and vectors. A log without heads counts as one. */
export function countHeads(logs: Iterable<LogHeads>): number {
  let sum = 0;
  for (const { heads } of logs) sum += Math.max(1, heads.length);
  return sum;
}

export function withoutLogs(vector: HeadsVector, keys: ReadonlySet<string>): HeadsVector {
  return vector.with(keys, () => undefined);
}

/** Whether heads `a` of a log include all commits of `b`. Forked logs must have equal heads. */
function coversHeads(a: readonly BranchHead[], b: readonly BranchHead[]): boolean {
  const isSingle = a.length === 1 && b.length === 1;
  return b.length === 0 || sameHeads(a, b) || (isSingle && a[0]!.seq > b[0]!.seq);
}

/** Returns true if a replica with vector `a` holds everything in `b`. */
export function vectorCovers(a: HeadsVector, b: HeadsVector): boolean {
  return uncoveredLogs(a, b).length === 0;
}

/** The logs of `b` that a replica with vector `a` doesn't hold in full. */
export function uncoveredLogs(a: HeadsVector, b: HeadsVector): readonly LogHeads[] {
  return b
    .unsharedKeys(a)
    .flatMap((key) => (coversHeads(headsIn(a, key), headsIn(b, key)) ? [] : b.get(key)!));
}

/**
 * Returns the vector that both sides hold after a full exchange. Logs with different branches are
 * omitted. That is safe, because the result is only a basis for differences.
 */
export function mergeVectors(a: HeadsVector, b: HeadsVector): HeadsVector {
  return a.with(a.unsharedKeys(b), (key) => {
    if (coversHeads(headsIn(a, key), headsIn(b, key))) return a.get(key);
    return coversHeads(headsIn(b, key), headsIn(a, key)) ? b.get(key) : undefined;
  });
}

/** The store's own vector. */
export function vectorOfStore(store: Pick<SyncStoreQueries, 'have' | 'vector'>): HeadsVector {
  return store.vector?.() ?? vectorOf(store.have());
}

/** The runs that a peer with the vector `theirs` lacks. A damaged log ends at the damage. */
export function runsBeyond(
  store: Pick<SyncStoreQueries, 'since' | 'offered'>,
  theirs: HeadsVector,
): Iterable<CommitRun> {
  const own = store.offered?.();
  if (own === undefined) return store.since(vectorEntries(theirs), true);
  const among = differingKeys(own, theirs).flatMap((key) => own.get(key) ?? []);
  const heads = HeadsVector.of(among.flatMap((log) => theirs.get(logKey(log)) ?? []));
  return store.since(vectorEntries(heads), true, among);
}

/** Shows that a log was forked: the peer has another commit at this position. */
export interface ForkEvidence {
  readonly dev: DeviceId;
  readonly epoch: Epoch;
  readonly seq: number;
  readonly held: readonly string[];
  /** The first 8 bytes of the id of the peer's commit. */
  readonly claimed: string;
}

/**
 * Compares the peer's vector with the store. Returns forks, and whether everything in it is held
 * here.
 */
export function compareWithStore(
  store: Pick<SyncStoreQueries, 'headsAt'>,
  peer: HeadsVector,
): { readonly forks: readonly ForkEvidence[]; readonly allHeld: boolean } {
  const forks: ForkEvidence[] = [];
  let allHeld = true;
  for (const { dev, epoch, seq, head } of vectorEntries(peer)) {
    const held = store.headsAt(dev, epoch, seq);
    if (held.some((id) => id.startsWith(head))) continue;
    allHeld = false;
    if (held.length > 0) forks.push({ dev, epoch, seq, held, claimed: head });
  }
  return { forks, allHeld };
}
