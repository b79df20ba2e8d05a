/**
 * Moves one branch of a forked log into a log of its own, with all commits that rest on it. Each
 * device signs its own part. Until a copy has all parts, the moved logs wait and the originals count.
 * Then the originals leave in one step, so the files never lack anything.
 */
import { lowerBound, mergeSorted } from '../core/collections.js';
import { orNull } from '../core/errors.js';
import { PENDING_COMMITS_MAX } from '../core/limits.js';
import { checkCommit, signCommit, verifyCommit, type Commit } from '../core/model/commit.js';
import type { Signer } from '../core/model/crypto.js';
import { encodePayload } from '../core/model/frame.js';
import { logId, type CommitId, type DeviceId } from '../core/model/ids.js';
import { commitsInRange } from './history/change.js';
import type { CommitRef, History } from './history/history.js';
import {
  epochForMove,
  firstCommitOf,
  movedLogWith,
  originalOf,
  waitingMovedLogs,
} from './history/movedLogs.js';
import { stageSegments } from './log/rewrite.js';
import { encodeSegment } from './log/segment.js';
import type { Replica } from './replica.js';
import { beginAppending } from './writer.js';
import { noteMoves } from './forks/movesFile.js';
import { CommitRepeater, declaredMove, type LogMove } from './forks/repeat.js';

/**
 * Does what this copy can do for the moves that have begun, and returns how many it has finished.
 * The caller holds the writer lock.
 */
export async function continueMoves(replica: Replica): Promise<number> {
  const { history } = replica;
  for (const record of waitingMovedLogs(history)) {
    const first = firstCommitOf(history, record);
    const original = originalOf(history, first);
    if (original === null) continue;
    const move = declaredMove(original, first);
    // Nothing here rests on pending commits.
    const isPending = !history.isFolded(original);
    const isDone = isPending
      ? await dropOriginals(replica, [move], [])
      : await moveBranch(replica, original);
    if (isDone) return 1 + (await continueMoves(replica));
  }
  return 0;
}

/**
 * Repeats this device's part of the branch that begins at `first`. Returns true if all parts are
 * here, and the originals have left. The caller holds the writer lock, and has flushed.
 */
export async function moveBranch(replica: Replica, first: CommitRef): Promise<boolean> {
  const { history } = replica;
  const starts = startsOfBranch(history, first);
  if (!mayMove(replica, first, starts)) return false;
  const hasOwn = starts.some(({ log }) => history.log(log)?.dev === replica.device);
  const signer = hasOwn ? await replica.forks.ownSigner() : null;
  const repeater = new CommitRepeater<LogMove>(history);
  const waiting = new Set<CommitId>();
  const logs = starts.map((start) => foldedCommitsFrom(history, start));
  for (const commit of mergeSorted(logs, (a, b) => a.header.hlc < b.header.hlc)) {
    const { dev, prev, deps } = commit.header;
    const key = dev === replica.device ? signer : null;
    const mustWait = [prev ?? '', ...deps].some((id) => waiting.has(id));
    const move = mustWait ? null : (repeater.moves.get(commit.log) ?? moveAt(history, commit, key));
    const repeated = move && orNull(() => repeater.repeat(commit, move));
    if (repeated === null || !(await agreesWithLog(replica, repeated, key))) waiting.add(commit.id);
  }
  await replica.flush(null);
  const { ids, moves } = repeater;
  if (waiting.size > 0 || [...ids.values()].some((id) => history.find(id) === null)) return false;
  return dropOriginals(replica, [...moves.values()], [...ids.keys()]);
}

/** The devices whose part of a move is missing here. */
export function devicesAwaitedByMoves(history: History): readonly DeviceId[] {
  const unmoved = waitingMovedLogs(history)
    .flatMap((record) => originalOf(history, firstCommitOf(history, record)) ?? [])
    .flatMap((first) => startsOfBranch(history, first))
    .map(({ log, seq }) => history.commit({ log, seq: history.log(log)?.folded ?? seq }))
    .filter((last) => movedLogWith(history, last) === undefined);
  return [...new Set(unmoved.map(({ header }) => header.dev))];
}

/** For each log, the first folded commit that has `first` in its past. */
function startsOfBranch(history: History, first: CommitRef): readonly CommitRef[] {
  return history.allLogs().flatMap((record) => {
    const [log, { firstSeq, folded }] = [history.logIdOf(record), record];
    const isBefore = (at: number): boolean => !history.inPast(first, { log, seq: firstSeq + at });
    const seq = firstSeq + lowerBound(folded + 1 - firstSeq, isBefore);
    return seq > folded ? [] : [{ log, seq }];
  });
}

/** Limits the work that one device can cause for others. */
function mayMove(replica: Replica, first: CommitRef, starts: readonly CommitRef[]): boolean {
  const { history, authority, ports } = replica;
  const { dev, kind } = history.commit(first).header;
  const resting = starts
    .filter(({ log }) => log !== first.log)
    .reduce((sum, { log, seq }) => sum + (history.log(log)?.folded ?? 0) + 1 - seq, 0);
  const [right] = authority.actingCaps(dev, ports.clock.wallMs());
  const restingMax = right === undefined ? 0 : PENDING_COMMITS_MAX;
  return kind !== 'genesis' && starts.length > 0 && resting <= restingMax;
}

function* foldedCommitsFrom(history: History, { log, seq: first }: CommitRef): Generator<Commit> {
  const last = history.log(log)?.folded ?? -1;
  for (let seq = first; seq <= last; seq++) yield history.commitOnce({ log, seq });
}

/** The move of a log from this commit on: the one that has begun, or a new one if there is a key. */
function moveAt(history: History, commit: Commit, key: Signer | null): LogMove | null {
  const { log, header } = commit;
  const { dev, seq } = header;
  const begun = movedLogWith(history, commit);
  if (begun !== undefined) return declaredMove({ log, seq }, firstCommitOf(history, begun));
  if (key === null) return null;
  const epoch = epochForMove(history, commit);
  const end = history.record({ log, seq: seq - 1 });
  return { log, seq, epoch, into: logId(dev, epoch), endSignature: end && signCommit(end.id, key) };
}

/** False if the moved log has another commit there. Appends a missing commit if there is a key. */
async function agreesWithLog(
  replica: Replica,
  repeated: Commit,
  key: Signer | null,
): Promise<boolean> {
  const { history, intake } = replica;
  const at = { log: repeated.log, seq: repeated.header.seq };
  const stored = history.record(at);
  if (stored !== null) return stored.id === repeated.id;
  if (key === null) return true;
  const commit = { ...repeated, sig: signCommit(repeated.id, key) };
  const decision = orNull(() => checkCommit(commit)) && intake.decide(commit);
  if (decision?.do !== 'hold') return false;
  const place = history.place(at);
  const log = await beginAppending(replica, place);
  intake.take(commit, log.add(encodePayload(commit, place), place), decision);
  replica.forks.signedCommits += 1;
  return true;
}

/** Ends the old logs before their moves. Returns false if a log would end without a signature. */
export async function dropOriginals(
  replica: Replica,
  moves: readonly LogMove[],
  oldIds: readonly CommitId[],
): Promise<boolean> {
  const { history, author, ports } = replica;
  const ends = moves.flatMap((move) => lastSegmentBefore(history, move) ?? []);
  if (ends.length < moves.length) return false;
  const removals: Uint8Array[] = [];
  for (const move of [...moves, ...logsThatContinue(history, moves)]) {
    const place = history.place(move);
    for (const { first } of await replica.store.segments(place))
      if (first >= move.seq) removals.push(encodeSegment({ ...place, seq: first }, []));
  }
  await author.leaveLogIfAmong(moves.map(({ log }) => log));
  await noteMoves(ports.storage, moves, oldIds);
  await replica.renewAfterCut(() => stageSegments(ports.storage, [...ends, ...removals]));
  return true;
}

/** The starts of the logs that can't begin without these commits. Their authors will move them. */
function logsThatContinue(history: History, starts: readonly CommitRef[]): readonly CommitRef[] {
  const next = history
    .allLogs()
    .filter(({ link }) => starts.some(({ log, seq }) => link?.log === log && link.seq >= seq))
    .map((record) => ({ log: history.logIdOf(record), seq: record.firstSeq }));
  return next.length === 0 ? [] : [...next, ...logsThatContinue(history, next)];
}

/** The stream of the segment with which the old log will end. Null if `endSignature` is wrong. */
function lastSegmentBefore(history: History, move: LogMove): Uint8Array | null {
  const { log, endSignature: sig } = move;
  const end = { log, seq: move.seq - 1 };
  const first = history.record(end)?.position.segment ?? move.seq;
  if (first < move.seq && !verifyCommit({ ...history.commit(end), sig })) return null;
  const payloads = commitsInRange({ log, first, last: end.seq }).map((at) => {
    const commit = history.commitOnce(at);
    return encodePayload(at.seq === end.seq ? { ...commit, sig } : commit, history.place(at));
  });
  return encodeSegment(history.place({ log, seq: first }), payloads);
}
