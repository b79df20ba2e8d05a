/**
 * The moment that a commit's id names: what its author had. Only signed data decides it, so it is the
 * same on every copy, whatever arrives later. A time can't do that, because older work may be on its way.
 *
 * An ordinary commit names its commits by its deps, and its entries by an entry mark. A strong commit
 * has the entries before it, and the commits that they have handed in. For stored commits with neither
 * marks nor bases, the time has to decide.
 */
import { lowerBound } from '../../core/collections.js';
import type { Hlc } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import { entryMarkAt, strongIndexSeenAt } from '../fold/seen.js';
import { frontierAtTime, frontierNow, includes, type Frontier } from '../history/frontier.js';
import type { CommitRef, History } from '../history/history.js';
import { movedLogs, startOfOriginalLog } from '../history/movedLogs.js';
import type { ReplicaState } from '../replicaState.js';
import type { Moment } from './past.js';

export interface CommitMoment extends Moment {
  readonly strongIndex: number;
}

/** A strong commit, or a decision about members. */
export interface EntryRef {
  readonly index: number;
  readonly hlc: Hlc;
}

export function momentOfCommit(replica: ReplicaState, commit: CommitRef | EntryRef): CommitMoment {
  const { history } = replica;
  if ('index' in commit) {
    const frontier = frontierOfEntry(replica, commit);
    return { frontier, time: commit.hlc, strong: commit, strongIndex: commit.index };
  }
  return {
    frontier: history.frontierOf(commit),
    time: history.record(commit)?.hlc ?? 0n,
    strong: null,
    strongIndex: lastEntryOf(replica, commit),
  };
}

/** The moment of a commit without the commit itself. */
export function momentWithout(moment: CommitMoment, commit: CommitRef | EntryRef): CommitMoment {
  return 'index' in commit
    ? { ...moment, strong: null, strongIndex: commit.index - 1 }
    : { ...moment, frontier: new Map(moment.frontier).set(commit.log, commit.seq - 1) };
}

/** The commits whose authors didn't have this entry of the strong log yet. */
export function frontierBeforeEntry(replica: ReplicaState, index: number): Frontier {
  const frontier = new Map<LogId, number>();
  for (const [log, last] of frontierNow(replica.history)) {
    const { firstSeq } = replica.history.log(log)!;
    const isBefore = (at: number): boolean =>
      lastEntryOf(replica, { log, seq: firstSeq + at }) < index;
    const count = lowerBound(last + 1 - firstSeq, isBefore);
    if (count > 0) frontier.set(log, firstSeq + count - 1);
  }
  return frontier;
}

/** The last entry that a commit's author had, as far as this copy has it. */
export function lastEntryOf({ strong, history }: ReplicaState, commit: CommitRef): number {
  if (strong.index === 0) return 0;
  const mark = entryMarkAt(history, commit);
  if (mark !== null) {
    // The next recovery may have dropped entries, and used their indexes again.
    const recovery = strong.successions[mark.recoveries]?.index ?? Infinity;
    return Math.min(mark.index, recovery - 1, strong.index);
  }
  const byTime = strong.history.indexAtTime(history.record(commit)?.hlc ?? 0n);
  let index = strong.history.lastCommitWithoutBasis(Math.min(byTime, strong.index));
  for (const [log, seq] of history.frontierOf(commit))
    index = Math.max(index, strongIndexSeenAt(history, { log, seq }));
  return Math.min(index, strong.index);
}

function frontierOfEntry(replica: ReplicaState, entry: EntryRef): Frontier {
  const { history, strong, fold } = replica;
  const { index } = entry;
  // Hand-ins count only entries that concern worknodes, so a decision brings its own basis.
  const own = strong.decisions.basisOf(index);
  const hasBasis =
    own === null ? strong.history.lastCommitWithoutBasis(index) < index : own.size > 0;
  if (!hasBasis) return frontierByTime(replica, entry);
  const handedIn = (log: LogId): number =>
    Math.max(fold.claims.handedIn(log, index), own?.get(log) ?? -1);
  const named = new Map([...frontierNow(history).keys()].map((log) => [log, handedIn(log)]));
  // A basis names the log that a commit was in before the repair of a fork.
  for (const moved of movedLogs(history)) {
    const log = history.logIdOf(moved);
    for (const original of history.logsOfDevice(moved.dev).map((each) => history.logIdOf(each)))
      if (original.startsWith(startOfOriginalLog(moved.epoch)))
        named.set(log, Math.max(named.get(log) ?? -1, handedIn(original)));
  }
  return withPasts(history, named);
}

/** The folded ones of these commits, with their pasts. A worker's basis leaves those out. */
function withPasts(history: History, commits: Frontier): Frontier {
  const newestFirst = [...commits]
    .flatMap(([log, last]) => {
      const { firstSeq, folded } = history.log(log)!;
      const ref = { log, seq: Math.min(last, folded) };
      return ref.seq < firstSeq ? [] : [{ ref, time: history.lastTimeOf(ref) }];
    })
    .sort((a, b) => Number(b.time - a.time));
  const frontier = new Map<LogId, number>();
  for (const { ref } of newestFirst) {
    for (const [log, seq] of includes(frontier, ref) ? [] : history.frontierOf(ref))
      frontier.set(log, Math.max(seq, frontier.get(log) ?? -1));
  }
  return frontier;
}

/** With a slow clock, a commit may be dated before an entry that it has seen. It doesn't count. */
function frontierByTime(replica: ReplicaState, { index, hlc }: EntryRef): Frontier {
  const frontier = new Map<LogId, number>();
  for (const [log, last] of frontierAtTime(replica.history, hlc)) {
    const isEarlier = (seq: number): boolean => lastEntryOf(replica, { log, seq }) < index;
    const seq = isEarlier(last) ? last : lowerBound(last, isEarlier) - 1;
    if (seq >= replica.history.log(log)!.firstSeq) frontier.set(log, seq);
  }
  return frontier;
}
