/**
 * Version vectors: the newest commits that a replica holds of each log. Both sides compute the same
 * vectors, so they can refer to one by its hash and send only differences. Commit ids are cut to 8
 * bytes, which detects a fork but doesn't prove it.
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { hash } from '../../core/model/crypto.js';
import type { DeviceId, Epoch } from '../../core/model/ids.js';
import { SYNC_FORK_BRANCHES_MAX } from '../../core/limits.js';
import type { AdvertisedLogHead, SyncStoreQueries } from './store.js';
import { hex, id, list, record, uint, validated, type Codec } from '../../core/encoding/codec.js';
import { groupBy } from '../../core/collections.js';

export const EPOCH_BYTES = 8;
const HEAD_BYTES = 8;

export interface BranchHead {
  readonly seq: number;
  /** Hex of the first 8 bytes of the commit's id. */
  readonly head: string;
}

/**
 * The newest commits of one log: usually one, several if the log is forked. In a difference, none
 * means that the log is missing.
 */
export interface LogHeads {
  readonly dev: DeviceId;
  readonly epoch: Epoch;
  readonly heads: readonly BranchHead[];
}

/** A version vector: the heads of each log, sorted by `logKey`. */
export type HeadsVector = ReadonlyMap<string, LogHeads>;

export const EMPTY_VECTOR: HeadsVector = new Map();

export function logKey(log: Pick<LogHeads, 'dev' | 'epoch'>): string {
  return log.dev + log.epoch;
}

/** Orders heads by descending seq, so that cutting to `SYNC_FORK_BRANCHES_MAX` keeps the newest. */
export function compareNewestHeadFirst(a: BranchHead, b: BranchHead): number {
  return b.seq - a.seq || (a.head < b.head ? -1 : a.head > b.head ? 1 : 0);
}

function inOrder(logs: Iterable<LogHeads>): HeadsVector {
  const sorted = [...logs].map((log) => [logKey(log), log] as const);
  return new Map(sorted.sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function vectorOf(entries: readonly AdvertisedLogHead[]): HeadsVector {
  const logs = [...groupBy(entries, logKey).values()].map((ofLog) => {
    const { dev, epoch } = ofLog[0]!;
    const heads = ofLog.map(({ seq, head }) => ({ seq, head: head.slice(0, 2 * HEAD_BYTES) }));
    return {
      dev,
      epoch,
      heads: heads.sort(compareNewestHeadFirst).slice(0, SYNC_FORK_BRANCHES_MAX),
    };
  });
  return inOrder(logs);
}

export function vectorEntries(vector: HeadsVector): readonly AdvertisedLogHead[] {
  return [...vector.values()].flatMap(({ dev, epoch, heads }) =>
    heads.map(({ seq, head }) => ({ dev, epoch, seq, head })),
  );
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

/** Returns 32 bytes that identify a vector. */
export function vectorHash(vector: HeadsVector): Uint8Array {
  return hash('wn/frontier/1', encodeCanonical([...vector.values()].map(LOG_HEADS_CODEC.encode)));
}

function sameHeads(a: readonly BranchHead[], b: readonly BranchHead[]): boolean {
  return (
    a.length === b.length &&
    a.every((head, at) => head.seq === b[at]?.seq && head.head === b[at]?.head)
  );
}

/** Returns the logs in which `vector` differs from `basis`. Logs missing in `vector` have no heads. */
export function vectorDifference(vector: HeadsVector, basis: HeadsVector): HeadsVector {
  const changed = [...vector].flatMap(([key, log]) =>
    sameHeads(log.heads, basis.get(key)?.heads ?? []) ? [] : [log],
  );
  const gone = [...basis].flatMap(([key, log]) => (vector.has(key) ? [] : [{ ...log, heads: [] }]));
  return inOrder([...changed, ...gone]);
}

/** Applies a difference to `basis`. */
export function applyDifference(basis: HeadsVector, delta: HeadsVector): HeadsVector {
  const logs = new Map([...basis, ...delta]);
  return inOrder([...logs.values()].filter((log) => log.heads.length > 0));
}

/** Counts heads for the size limits of pages and vectors. A log without heads counts as one. */
export function countHeads(logs: Iterable<LogHeads>): number {
  let sum = 0;
  for (const { heads } of logs) sum += Math.max(1, heads.length);
  return sum;
}

export function withoutLogs(vector: HeadsVector, keys: ReadonlySet<string>): HeadsVector {
  return new Map([...vector].filter(([key]) => !keys.has(key)));
}

/** Whether heads `a` of a log include all commits of `b`. Forked logs must have equal heads. */
function coversHeads(a: readonly BranchHead[], b: readonly BranchHead[]): boolean {
  const isSingle = a.length === 1 && b.length === 1;
  return b.length === 0 || sameHeads(a, b) || (isSingle && a[0]!.seq > b[0]!.seq);
}

/** Returns true if a replica with vector `a` holds everything in `b`. */
export function vectorCovers(a: HeadsVector, b: HeadsVector): boolean {
  return [...b].every(([key, log]) => coversHeads(a.get(key)?.heads ?? [], log.heads));
}

/**
 * Returns the vector that both sides hold after a full exchange. Logs with different branches are
 * omitted. That is safe, because the result is only a basis for differences.
 */
export function mergeVectors(a: HeadsVector, b: HeadsVector): HeadsVector {
  const logs = [...new Map([...a, ...b])].flatMap(([key, either]) => {
    const [mine, theirs] = [a.get(key) ?? either, b.get(key) ?? either];
    if (coversHeads(mine.heads, theirs.heads)) return mine;
    return coversHeads(theirs.heads, mine.heads) ? theirs : [];
  });
  return inOrder(logs);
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
