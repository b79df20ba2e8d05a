/**
 * Frontiers: a set of commits, given as the newest seq of each log. Logs without a commit are left
 * out. A frontier includes the past of all its commits. `app/results/revision.ts` parses the user's
 * notation, and `repo/past/past.ts` computes the view at a frontier.
 */
import type { Commit } from '../../core/model/commit.js';
import { stampLog, stampTime, type Hlc, type Stamp } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import type { CommitRef, History } from './history.js';
import type { CommitRecord, LogRecord } from '../index/records.js';
import { lowerBound, mergeSorted } from '../../core/collections.js';
import { hasMovedFrom } from './movedLogs.js';

export type Frontier = ReadonlyMap<LogId, number>;

/** All commits that are folded here. */
export function frontierNow(history: History): Frontier {
  return frontierBy(history, ({ folded }) => folded);
}

/**
 * All commits stamped at or before a time. Their past is included, because its stamps are smaller.
 */
export function frontierAtTime(history: History, time: Hlc): Frontier {
  return frontierBy(history, (_record, log) => lastSeqAtTime(history, log, time));
}

function frontierBy(history: History, seqOf: (record: LogRecord, log: LogId) => number): Frontier {
  const frontier = new Map<LogId, number>();
  for (const record of history.allLogs()) {
    const log = history.logIdOf(record);
    const seq = seqOf(record, log);
    if (seq >= record.firstSeq) frontier.set(log, seq);
  }
  return frontier;
}

/** What the author of a commit had before it. */
export function frontierBefore(history: History, ref: CommitRef): Frontier {
  return new Map(history.frontierOf(ref)).set(ref.log, ref.seq - 1);
}

export function includes(frontier: Frontier, { log, seq }: CommitRef): boolean {
  return (frontier.get(log) ?? -1) >= seq;
}

export function includesAll(frontier: Frontier, other: Frontier): boolean {
  return [...other].every(([log, seq]) => includes(frontier, { log, seq }));
}

/** The logs of `frontier` whose commits aren't all stored here. Pending commits count as stored. */
export function missingCommits(history: History, frontier: Frontier): Frontier {
  const isMissing = ([log, seq]: readonly [LogId, number]): boolean =>
    (history.log(log)?.stored.seq ?? -1) < seq && !hasMovedFrom(history, { log, seq });
  return new Map([...frontier].filter(isMissing));
}

/**
 * The newest folded commit of a log stamped at or before a time. Returns its seq, or `firstSeq - 1`
 * if there is no such commit.
 */
export function lastSeqAtTime(history: History, log: LogId, time: Hlc): number {
  const record = history.log(log);
  if (record === null) return -1;
  const { firstSeq, folded, stored } = record;
  if (stored.lastTime <= time) return folded;
  const isBy = (at: number): boolean =>
    (history.record({ log, seq: firstSeq + at })?.hlc ?? 0n) <= time;
  return firstSeq + lowerBound(folded + 1 - firstSeq, isBy) - 1;
}

/** The commit that an op's stamp belongs to. Null if that commit isn't stored here. */
export function commitOfStamp(history: History, at: Stamp): CommitRef | null {
  const ref = { log: stampLog(at), seq: lastSeqAtTime(history, stampLog(at), stampTime(at)) };
  return history.record(ref) === null ? null : ref;
}

/** Commits in `frontier` but not in `other`, log by log. */
export function* commitsBeyond(
  history: History,
  frontier: Frontier,
  other: Frontier,
): Iterable<CommitRef> {
  for (const [log, last] of frontier) {
    const first = history.log(log)?.firstSeq ?? 0;
    const from = Math.max(first, (other.get(log) ?? -1) + 1);
    for (let seq = from; seq <= last; seq++) yield { log, seq };
  }
}

/** The live commits that the frontier `before` doesn't include, log by log. */
export function* liveCommitsAfter(history: History, before: Frontier): Generator<Commit> {
  for (const ref of commitsBeyond(history, frontierNow(history), before)) {
    if (history.record(ref)?.state === 'live') yield history.commit(ref);
  }
}

/** Number of commits in `frontier` but not in `other`. */
export function countCommitsBeyond(history: History, frontier: Frontier, other: Frontier): number {
  let count = 0;
  for (const [log, last] of frontier) {
    const first = history.log(log)?.firstSeq ?? 0;
    count += Math.max(0, last - Math.max(first - 1, other.get(log) ?? -1));
  }
  return count;
}

export interface CommitRefWithRecord extends CommitRef {
  readonly record: CommitRecord;
}

/** Commits in `frontier` but not in `other`, newest first by stamp. Reads them lazily. */
export function commitsNewestFirst(
  history: History,
  frontier: Frontier,
  other: Frontier = new Map(),
): Generator<CommitRefWithRecord> {
  const logs = [...frontier].map(([log, seq]) => backwards(history, { log, seq }, other));
  return mergeSorted(logs, isNewer);
}

function* backwards(
  history: History,
  { log, seq: last }: CommitRef,
  other: Frontier,
): Generator<CommitRefWithRecord> {
  for (let seq = last; seq > (other.get(log) ?? -1); seq--) {
    const record = history.record({ log, seq });
    if (record === null) return;
    yield { log, seq, record };
  }
}

function isNewer(a: CommitRefWithRecord, b: CommitRefWithRecord): boolean {
  return a.record.hlc > b.record.hlc || (a.record.hlc === b.record.hlc && a.log > b.log);
}

/** The commits that any of the frontiers includes. */
export function joinedFrontier(frontiers: readonly Frontier[]): Frontier {
  const joined = new Map<LogId, number>();
  for (const frontier of frontiers)
    for (const [log, seq] of frontier) joined.set(log, Math.max(seq, joined.get(log) ?? seq));
  return joined;
}

/** The commits that all of the frontiers include. */
export function commonFrontier(frontiers: readonly Frontier[]): Frontier {
  const lastOf = (log: LogId): number =>
    frontiers.reduce((seq, each) => Math.min(seq, each.get(log) ?? -1), Infinity);
  return new Map([...(frontiers[0]?.keys() ?? [])].map((log) => [log, lastOf(log)]));
}
