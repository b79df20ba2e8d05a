/**
 * Sends and receives runs of commits in causal order. Received commits are checked here,
 * and judged by `authority`. `sync` handles frames, credit and connections.
 */
import { checkCommit, verifyCommit, type Commit, type OpGroup } from '../core/model/commit.js';
import { WnError } from '../core/errors.js';
import { decodePayload, encodePayload, type FramePosition } from '../core/model/frame.js';
import { logId, type CapId, type CommitId } from '../core/model/ids.js';
import { SYNC_RUN_BYTES_TARGET } from '../core/limits.js';
import { prepareArrivalsFile, noteArrivals } from './arrivals.js';
import type { BlobRef } from './blobs/blobs.js';
import { commitsBeyond, frontierNow, type Frontier } from './history/frontier.js';
import type { History } from './history/history.js';
import type { LogRecord } from './index/records.js';
import type { RecordPosition } from './log/segment.js';
import { checkLogCount, PendingCommitQuota } from './rights/quota.js';
import type { Replica } from './replica.js';
import type { ReplicaState } from './replicaState.js';
import type {
  AdvertisedLogHead,
  IngestResult,
  RejectedRun,
  CommitRun,
  RunWithEndTime,
} from './history/transfer.js';
import { blobRefsInOps, chunkHashesOfBlobs, blobRefsInStrongChanges } from './blobs/wanted.js';
import { beginAppending } from './writer.js';
import { mergeSorted } from '../core/collections.js';

/**
 * The newest commit of each log that this replica holds. It also holds all commits before these.
 */
export function advertisedLogHeads(history: History): readonly AdvertisedLogHead[] {
  return history.allLogs().flatMap((record) => {
    if (record.stored.seq < record.firstSeq) return [];
    const { dev, epoch, stored } = record;
    return [{ dev, epoch, seq: stored.seq, head: stored.id }];
  });
}

export function frontierOfLogHeads(have: readonly AdvertisedLogHead[]): Frontier {
  return new Map(have.map(({ dev, epoch, seq }) => [logId(dev, epoch), seq]));
}

/** Part of a log that ends at a signature. A receiver can only accept it as a whole. */
interface SignedRange {
  readonly record: LogRecord;
  readonly from: number;
  /** Positions of its commits on disk. */
  readonly positions: RecordPosition[];
  bytes: number;
  lastTime: bigint;
}

/**
 * Yields all folded commits that a peer with `theirs` lacks, in causal order. The signed ranges of
 * all logs are sorted by the time of their last commit. This order is causal, because a commit's
 * time exceeds all times in its past. Also, a commit that other logs depend on always ended a
 * signed range when it was sent.
 */
export function* runsMissingFromPeer(
  replica: ReplicaState,
  theirs: readonly AdvertisedLogHead[],
): Iterable<RunWithEndTime> {
  const { history } = replica;
  const known = frontierOfLogHeads(theirs);
  const logs = history.allLogs().flatMap((record) => {
    const after = known.get(history.logIdOf(record)) ?? -1;
    return after < record.folded ? [signedRanges(history, record, after + 1)] : [];
  });
  let run: SignedRange | null = null;
  for (const unit of mergeSorted(logs, (a, b) => a.lastTime < b.lastTime)) {
    if (run?.record === unit.record && run.bytes + unit.bytes <= SYNC_RUN_BYTES_TARGET) {
      run.positions.push(...unit.positions);
      run.bytes += unit.bytes;
      run.lastTime = unit.lastTime;
    } else {
      if (run !== null) yield readRun(replica, run);
      run = unit;
    }
  }
  if (run !== null) yield readRun(replica, run);
}

/** Yields the pending commits as runs, log by log. */
export function* pendingCommitRuns(replica: ReplicaState): Iterable<CommitRun> {
  for (const record of replica.history.allLogs()) {
    const all = { ...record, folded: record.stored.seq };
    for (const unit of signedRanges(replica.history, all, record.folded + 1)) {
      yield readRun(replica, unit);
    }
  }
}

/**
 * Splits the commits from `first` to the last folded one into ranges that each end at a signature.
 * Leaves out commits that no signature follows. If the next signature is on a pending commit, the
 * range extends to that commit, so that peers needn't wait for the folded commits before it.
 */
function* signedRanges(history: History, record: LogRecord, first: number): Generator<SignedRange> {
  const { folded, stored, firstSeq } = record;
  const begun = (from: number): SignedRange => ({
    record,
    from,
    positions: [],
    bytes: 0,
    lastTime: 0n,
  });
  let unit = begun(Math.max(first, firstSeq));
  for (const [seq, commit] of history.records(history.logIdOf(record), unit.from, stored.seq)) {
    if (unit.from > folded) return;
    unit.positions.push(commit.position);
    unit.bytes += commit.position.length;
    if (seq <= folded) unit.lastTime = commit.hlc + BigInt(Math.max(commit.ops, 1) - 1);
    if (!commit.signed) continue;
    yield unit;
    unit = begun(seq + 1);
  }
}

function readRun(
  replica: ReplicaState,
  { record, from, positions, lastTime }: SignedRange,
): RunWithEndTime {
  const { dev, epoch } = record;
  const payloads = replica.store.payloads({ dev, epoch }, positions);
  const { prev, cap } = replica.history.place({ log: logId(dev, epoch), seq: from });
  return { dev, epoch, firstSeq: from, prev, cap, payloads, until: lastTime };
}

/**
 * Yields the hashes of the stored chunks that a peer may lack, each once: the chunks of commits
 * beyond `theirs`, and of strong log entries after `strongAfter`.
 */
export async function* chunkHashesForPeer(
  replica: ReplicaState,
  theirs: readonly AdvertisedLogHead[],
  strongAfter = 0,
): AsyncIterable<string> {
  const { genesis, ports, blobs } = replica;
  const strong = genesis === null ? [] : (await ports.strong(strongAfter, genesis)).changes;
  const seen = new Set<string>();
  for (const contents of [contentsSince(replica, theirs), blobRefsInStrongChanges(strong)]) {
    for (const hash of chunkHashesOfBlobs(blobs, contents)) {
      if (seen.has(hash) || !blobs.holds(hash)) continue;
      seen.add(hash);
      yield hash;
    }
  }
}

function* contentsSince(
  { history, fold }: ReplicaState,
  theirs: readonly AdvertisedLogHead[],
): Iterable<BlobRef> {
  for (const ref of commitsBeyond(history, frontierNow(history), frontierOfLogHeads(theirs))) {
    yield* blobRefsInOps(fold.groups.of(history.commit(ref)));
  }
}

/**
 * Folds the pending commits that have become ready. Call it before a sync: only folded commits are
 * sent, and a sync that receives nothing would not fold them. Returns true if there were any.
 */
export async function foldReadyPendingCommits(replica: Replica): Promise<boolean> {
  try {
    return replica.intake.canSettle() && (await replica.transact(() => Promise.resolve(true)));
  } catch (error) {
    // If another process is writing, it folds them. If the disk is read-only or damaged, the other
    // commits can still be exchanged.
    if (error instanceof WnError) return false;
    throw error;
  }
}

/** Verifies, judges, stores and folds received runs. Durable once resolved. */
export function ingestRuns(replica: Replica, runs: readonly CommitRun[]): Promise<IngestResult> {
  return replica.transact(async () => {
    const counts = { added: 0, pending: 0, forks: 0 };
    const rejected: RejectedRun[] = [];
    const quota = new PendingCommitQuota(replica.history);
    await prepareArrivalsFile(replica);
    for (const run of runs) {
      try {
        await takeRun(replica, decodeRun(replica, run, counts), counts, quota);
      } catch (error) {
        if (!(error instanceof WnError)) throw error;
        rejected.push({ what: `${run.dev}/${run.epoch}/${run.firstSeq}`, why: error.message });
      }
    }
    if (counts.added + counts.pending > 0) {
      noteArrivals(replica, new Set(runs.map(({ dev, epoch }) => logId(dev, epoch))));
    }
    await replica.flush(null);
    if (counts.added > 0) {
      replica.intake.settle();
      await replica.flush(null);
    }
    return { ...counts, rejected };
  });
}

interface Counts {
  added: number;
  pending: number;
  forks: number;
}

/**
 * A checked commit. It keeps its decoded groups, because a run can have more groups than the fold's
 * cache holds.
 */
interface Checked {
  readonly commit: Commit;
  readonly groups: readonly (OpGroup | null)[];
  readonly place: FramePosition;
  /** The received bytes, which are stored unchanged. */
  readonly payload: Uint8Array;
}

/** Decodes the run's new commits up to the last valid signature. Doesn't store them. */
function decodeRun(replica: ReplicaState, run: CommitRun, counts: Counts): readonly Checked[] {
  const { dev, epoch } = run;
  const held = replica.history.log(logId(dev, epoch));
  let prev: CommitId | null = null;
  let cap: CapId | null = null;
  const next = held === null ? run.firstSeq : held.stored.seq + 1;
  if (run.firstSeq > next) {
    throw new WnError('invalid', `commits before seq ${run.firstSeq} of this log are missing`);
  }
  if (held !== null && held.stored.seq >= held.firstSeq) {
    [prev, cap] = [held.stored.id, held.cap];
    if (run.firstSeq < next) counts.forks += forked(replica, run, next);
  }
  const commits: Checked[] = [];
  for (let seq = next; seq < run.firstSeq + run.payloads.length; seq++) {
    const payload = run.payloads[seq - run.firstSeq] ?? new Uint8Array();
    const place = { ws: replica.ws, dev, epoch, seq, prev, cap };
    const commit = decodePayload(payload, place);
    commits.push({ commit, groups: checkCommit(commit), place, payload });
    [prev, cap] = [commit.id, commit.header.cap];
  }
  return upToSignature(commits);
}

/**
 * Drops the commits after the last valid signature. Strips the signatures of earlier commits,
 * because they weren't verified.
 */
function upToSignature(commits: readonly Checked[]): readonly Checked[] {
  for (let last = commits.length - 1; last >= 0; last--) {
    const checked = commits[last];
    if (checked === undefined || !verifyCommit(checked.commit)) continue;
    return commits
      .slice(0, last + 1)
      .map((each, index) => (index === last || each.commit.sig === null ? each : unsigned(each)));
  }
  if (commits.length === 0) return commits;
  throw new WnError('invalid', 'no signature in this run verifies');
}

function unsigned(checked: Checked): Checked {
  const commit = { ...checked.commit, sig: null };
  return { ...checked, commit, payload: encodePayload(commit, checked.place) };
}

/**
 * Checks whether an overlapping run differs from the stored commits. Returns 1 for a fork, else 0.
 */
function forked(replica: ReplicaState, run: CommitRun, next: number): number {
  const log = logId(run.dev, run.epoch);
  const last = Math.min(next, run.firstSeq + run.payloads.length) - 1;
  for (let seq = run.firstSeq; seq <= last; seq++) {
    const payload = run.payloads[seq - run.firstSeq] ?? new Uint8Array();
    const commit = decodePayload(payload, replica.history.place({ log, seq }));
    if (commit.id === replica.history.record({ log, seq })?.id) continue;
    return verifyCommit(commit) ? 1 : 0;
  }
  return 0;
}

async function takeRun(
  replica: Replica,
  commits: readonly Checked[],
  counts: Counts,
  quota: PendingCommitQuota,
): Promise<void> {
  const [first] = commits;
  if (first === undefined) return;
  const log = await beginAppending(replica, first.place);
  const { fold, history, intake } = replica;
  for (const { commit, groups, place, payload } of commits) {
    const { dev } = commit.header;
    fold.groups.keep(commit.id, groups);
    if (history.log(commit.log) === null) checkLogCount(history.allLogs(), dev);
    const decision = intake.decide(commit);
    if (decision.do === 'refuse') throw new WnError('invalid', decision.why);
    if (decision.do === 'hold') quota.add(dev, payload.byteLength);
    intake.take(commit, log.add(payload, place), decision);
    if (decision.do === 'hold') counts.pending += 1;
    else counts.added += 1;
  }
}
