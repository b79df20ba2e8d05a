/**
 * Recognises moved logs. A moved log repeats the end of another log of its device, with the same
 * seqs, times and salts, and takes the place of those commits (`docs/design/forks.md`).
 *
 *   epoch = "mv" ‖ number of moves so far (1) ‖ start of the original log's id (2) ‖ any (3)
 */
import { equalBytes, utf8 } from '../../core/bytes.js';
import { orNull } from '../../core/errors.js';
import type { Commit } from '../../core/model/commit.js';
import { hashHex } from '../../core/model/crypto.js';
import { decodePayload } from '../../core/model/frame.js';
import { logId, type Epoch, type LogId } from '../../core/model/ids.js';
import type { LogRecord } from '../index/records.js';
import type { CommitRef, History } from './history.js';
import type { CommitRun } from './transfer.js';

const TAG = '6d76';
/** An encoded group begins with two bytes of CBOR and its salt. */
const SALT_END = 18;

export function isMovedEpoch(epoch: Epoch): boolean {
  return epoch.startsWith(TAG);
}

/** Of two logs with the same commit, the one with the greater rank keeps it. */
export function rankOfEpoch(epoch: Epoch): string {
  return isMovedEpoch(epoch) ? epoch : '';
}

export function movedLogs(history: History): readonly LogRecord[] {
  return history.logsWithTag(TAG).filter((log) => log.stored.id !== '');
}

/** The moved logs that don't count yet. */
export function waitingMovedLogs(history: History): readonly LogRecord[] {
  return movedLogs(history).filter(({ folded, firstSeq }) => folded < firstSeq);
}

/** The first digits of the id of the log whose commits a moved log repeats. */
export function startOfOriginalLog(epoch: Epoch): string {
  return epoch.slice(6, 10);
}

/** Whether the commit that once had this position may be in a moved log now. */
export function hasMovedFrom(history: History, { log, seq }: CommitRef): boolean {
  return movedLogs(history).some(
    ({ epoch, stored }) => log.startsWith(startOfOriginalLog(epoch)) && stored.seq >= seq,
  );
}

/**
 * The epoch for moving a log from `first` on. The order of log ids decides the order of concurrent
 * insertions, so the new id sorts directly next to the old one. Two clones that move the same commits
 * choose the same epoch.
 */
export function epochForMove(history: History, { id, log, header }: Commit): Epoch {
  const isAgain = isMovedEpoch(header.epoch);
  const moves = isAgain ? Math.min(parseInt(header.epoch.slice(4, 6), 16) + 1, 0xff) : 1;
  const original = isAgain ? startOfOriginalLog(header.epoch) : log.slice(0, 4);
  const start = TAG + moves.toString(16).padStart(2, '0') + original;
  const others = history.allLogIds();
  for (let attempt = 0; ; attempt++) {
    const epoch = start + hashHex('wn/moved-log/1', utf8(`${id} ${attempt}`)).slice(0, 6);
    const moved = logId(header.dev, epoch);
    if (moved.startsWith(log.slice(0, 2)) && areAdjacent(log, moved, others)) return epoch;
  }
}

export function areAdjacent(a: LogId, b: LogId, all: readonly LogId[]): boolean {
  const [low, high] = a < b ? [a, b] : [b, a];
  return !all.some((other) => low < other && other < high);
}

/** The stored commit that a commit of a moved log repeats. Null once it has left its log. */
export function originalOf(history: History, moved: Commit): CommitRef | null {
  const { dev, epoch, seq, hlc } = moved.header;
  if (!isMovedEpoch(epoch)) return null;
  for (const record of history.logsOfDevice(dev)) {
    if (rankOfEpoch(record.epoch) >= epoch) continue;
    const at = { log: history.logIdOf(record), seq };
    if (history.record(at)?.hlc === hlc && repeats(moved, history.commit(at))) return at;
  }
  return null;
}

/** The moved log that repeats a commit, if there is one. */
export function movedLogWith(history: History, original: Commit): LogRecord | undefined {
  const { dev, epoch, seq, hlc } = original.header;
  return movedLogs(history).find((record) => {
    if (record.dev !== dev || record.epoch <= rankOfEpoch(epoch)) return false;
    const at = { log: history.logIdOf(record), seq };
    return history.record(at)?.hlc === hlc && repeats(history.commit(at), original);
  });
}

export function firstCommitOf(history: History, record: LogRecord): Commit {
  return history.commit({ log: history.logIdOf(record), seq: record.firstSeq });
}

/** Whether a run has commits whose place one of the `moved` logs has taken here. */
export function isSuperseded(
  history: History,
  run: CommitRun,
  moved = movedLogs(history),
): boolean {
  return moved.some((record) => {
    const seq = Math.max(record.firstSeq, run.firstSeq);
    const payload = run.payloads[seq - run.firstSeq];
    if (record.dev !== run.dev || payload === undefined) return false;
    const commit = orNull(() => decodePayload(payload, { ...run, ws: history.ws, seq }));
    if (commit === null || movedLogWith(history, commit)?.number !== record.number) return false;
    return originalOf(history, firstCommitOf(history, record)) === null;
  });
}

/** Two clones can commit at the same time, but not with the same salts. */
function repeats(moved: Commit, original: Commit): boolean {
  const saltOf = (group?: Uint8Array | null): Uint8Array =>
    group?.subarray(0, SALT_END) ?? new Uint8Array();
  return original.groups.every((group, at) => equalBytes(saltOf(group), saltOf(moved.groups[at])));
}
