/** Counts the commits that several sessions have sent to one peer, each commit once. */
import { logKey } from './have.js';
import type { CommitRun } from './store.js';

/** Both ends are included. A session sends a log's commits without gaps. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

export interface SentCommits {
  readonly sent: number;
  /** By `logKey`. Absent for a storage, whose count has only the commits that it has confirmed. */
  readonly sentRanges?: ReadonlyMap<string, SeqRange> | undefined;
}

export function addRunTo(ranges: Map<string, SeqRange>, run: CommitRun): void {
  widen(ranges, logKey(run), { from: run.firstSeq, to: run.firstSeq + run.payloads.length - 1 });
}

/** A session sends again what the peer didn't store in an earlier one, as after a lost connection. */
export function sumSentCommits(before: SentCommits, after: SentCommits): SentCommits {
  const sentRanges = new Map(before.sentRanges);
  let repeated = 0;
  for (const [log, range] of after.sentRanges ?? []) {
    const earlier = sentRanges.get(log);
    if (earlier !== undefined) repeated += countShared(earlier, range);
    widen(sentRanges, log, range);
  }
  return { sent: before.sent + after.sent - repeated, sentRanges };
}

function countShared(a: SeqRange, b: SeqRange): number {
  return Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from) + 1);
}

function widen(ranges: Map<string, SeqRange>, log: string, range: SeqRange): void {
  const { from, to } = ranges.get(log) ?? range;
  ranges.set(log, { from: Math.min(from, range.from), to: Math.max(to, range.to) });
}
