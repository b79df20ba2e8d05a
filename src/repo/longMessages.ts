/**
 * Repairs stored commits that have a message over the limit. Other devices
 * refuse such a commit, and with it the rest of its log. Only the author's device reads it, so the
 * repair can repeat that part of the log under another name, as for a fork.
 */
import { orNull, WnError, type AdviceWithRepair } from '../core/errors.js';
import { wn } from '../core/hints/commandLine.js';
import { COMMIT_MESSAGE_BYTES_MAX } from '../core/limits.js';
import { hasLongMessage, LONG_MESSAGE_NOTE } from '../core/model/commit.js';
import { say } from '../core/phrase.js';
import type { CommitRef, History } from './history/history.js';
import type { LogRecord } from './index/records.js';
import { moveBranch } from './moveBranch.js';
import type { Replica } from './replica.js';

export const LONG_MESSAGE_TEXT = `has a message of over ${COMMIT_MESSAGE_BYTES_MAX} bytes, so other devices refuse it and all later commits`;
export const LONG_MESSAGE_REMEDY = say`run: ${wn('fsck', { repair: true })} (it shortens the message, and keeps all changes)`;

/** The first such commit in each log of this device. */
export function commitsWithLongMessages({
  history,
  device,
}: Pick<Replica, 'history' | 'device'>): readonly CommitRef[] {
  return history.logsOfDevice(device).flatMap((record) => firstInLog(history, record) ?? []);
}

function firstInLog(history: History, record: LogRecord): CommitRef | null {
  const log = history.logIdOf(record);
  let next = history.record({ log, seq: record.firstSeq })?.position;
  for (let seq = record.firstSeq; seq <= record.stored.seq; seq++) {
    const start = next;
    next = history.record({ log, seq: seq + 1 })?.position;
    // The index tells the size of most commits, which spares reading them.
    const isInOneSegment = start !== undefined && next?.segment === start.segment;
    if (isInOneSegment && next!.offset - start.offset <= COMMIT_MESSAGE_BYTES_MAX) continue;
    // The check of the logs reports a commit that is damaged.
    if (orNull(() => hasLongMessage(history.commitOnce({ log, seq }))) === true)
      return { log, seq };
  }
  return null;
}

/** For `wn status`, which has no time to search. Each copy of an earlier version is indexed again. */
export function longMessageAdvice(replica: Replica): AdviceWithRepair | null {
  const isFound =
    replica.note(LONG_MESSAGE_NOTE).get() && commitsWithLongMessages(replica).length > 0;
  return isFound
    ? { message: `a commit of this device ${LONG_MESSAGE_TEXT}`, repair: LONG_MESSAGE_REMEDY }
    : null;
}

/** For a backup, which no other device could restore whole. Throws `damage`. */
export function refuseLongMessages(replica: Replica): void {
  if (commitsWithLongMessages(replica).length === 0) return;
  throw new WnError('damage', `a commit of this device ${LONG_MESSAGE_TEXT}`, {
    safe: 'nothing was written',
    hint: LONG_MESSAGE_REMEDY,
  });
}

/** The commits keep their changes, times and order, and get new ids. Returns true if there were any. */
export function shortenLongMessages(replica: Replica): Promise<boolean> {
  return replica.transact(async () => {
    // A move also takes along the later logs that rest on the commit.
    for (let hasMoved = false; ; hasMoved = true) {
      const [first] = commitsWithLongMessages(replica);
      if (first === undefined || !(await moveBranch(replica, first))) return hasMoved;
    }
  });
}
