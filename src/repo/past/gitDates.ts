/**
 * The dates of commits that `wn import git` has made (docs/design/format.md). They are for people who
 * read the history. The order of commits and all rights go by stamps, which a device can't set back.
 *
 *   salt = "gitd" ‖ seconds since 1970 (5, big-endian) ‖ zone in quarter hours (1, signed) ‖ random (6)
 */
import { startsWithBytes } from '../../core/bytes.js';
import { RecentCache } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { decodeGroupSalt, type Commit } from '../../core/model/commit.js';
import { hlcFromMs, stampLog, stampTime, type Hlc, type Stamp } from '../../core/model/hlc.js';
import type { CommitId, LogId } from '../../core/model/ids.js';
import { commitOfStamp, frontierAtTime, type Frontier } from '../history/frontier.js';
import type { CommitRef } from '../history/history.js';
import type { ReplicaState } from '../replicaState.js';
import { markedSalt } from '../../core/model/saltMarks.js';

export interface GitDate {
  readonly seconds: number;
  /** Minutes east of UTC. Git prints a date in its author's zone. */
  readonly zoneMinutes: number;
}

/** Also begins the salt of the genesis commit, so that other workspaces read no commit for a date. */
export const IMPORT_MARK = markedSalt('gitDate');
const SECONDS_BYTES = 5;
const ZONE_AT = IMPORT_MARK.length + SECONDS_BYTES;
const ZONE_STEP_MINUTES = 15;
/** Git refuses an offset of more than 14 hours. */
const ZONE_STEPS_MAX = 56;
/** The end of the year 9999. A later date has no printed form that `--at` takes. */
const SECONDS_MAX = 253_402_300_799;

/** A list of files asks for the same commits again and again. */
const knownDates = new RecentCache<CommitId, GitDate | null>(4_096);

export function saltOfGitDate({ seconds, zoneMinutes }: GitDate): Uint8Array {
  const salt = Buffer.alloc(ZONE_AT + 1);
  const steps = Math.round(zoneMinutes / ZONE_STEP_MINUTES);
  salt.set(IMPORT_MARK);
  salt.writeUIntBE(Math.min(Math.max(seconds, 0), SECONDS_MAX), IMPORT_MARK.length, SECONDS_BYTES);
  salt.writeInt8(Math.abs(steps) <= ZONE_STEPS_MAX ? steps : 0, ZONE_AT);
  return salt;
}

function markedSaltIn({ groups }: Commit): Uint8Array | undefined {
  return groups
    .flatMap((bytes) => (bytes === null ? [] : [decodeGroupSalt(bytes)]))
    .find((salt) => startsWithBytes(salt, IMPORT_MARK));
}

function dateIn(commit: Commit): GitDate | null {
  const marked = markedSaltIn(commit);
  if (marked === undefined) return null;
  const salt = Buffer.from(marked);
  return {
    seconds: salt.readUIntBE(IMPORT_MARK.length, SECONDS_BYTES),
    zoneMinutes: salt.readInt8(ZONE_AT) * ZONE_STEP_MINUTES,
  };
}

/** Dates count only in this log, or any member could make a new commit look old. */
function logOfImport({ genesis }: ReplicaState): LogId | null {
  return genesis !== null && markedSaltIn(genesis) !== undefined ? genesis.log : null;
}

/** Null unless an import has made the commit, and this copy can read it. */
export function gitDateOf(replica: ReplicaState, ref: CommitRef): GitDate | null {
  const { history } = replica;
  const id = ref.seq > 0 && ref.log === logOfImport(replica) ? history.record(ref)?.id : undefined;
  if (id === undefined) return null;
  const known = knownDates.get(id);
  if (known !== undefined) return known;
  const commit = orNull(() => history.commit(ref));
  if (commit === null) return null;
  const date = dateIn(commit);
  knownDates.set(id, date);
  return date;
}

/** The time that people see for a commit: its date in Git, or else `stamped`. */
export function shownTimeOf(replica: ReplicaState, ref: CommitRef, stamped: Hlc): Hlc {
  const date = gitDateOf(replica, ref);
  return date === null ? stamped : hlcFromMs(date.seconds * 1_000);
}

/** The same for the stamp of an op. */
export function shownTimeOfStamp(replica: ReplicaState, at: Stamp): Hlc {
  const ref = stampLog(at) === logOfImport(replica) ? commitOfStamp(replica.history, at) : null;
  return ref === null ? stampTime(at) : shownTimeOf(replica, ref, stampTime(at));
}

/**
 * The commits up to a time that a user has named: those stamped by then, and those imported with an
 * earlier date.
 *
 * A rebase or a wrong clock puts Git's dates out of order, and a state can't leave out a commit in its
 * middle. So this cuts the history where the fewest commits are on the wrong side, and one odd date
 * misleads no other time. Of equal cuts it takes the earliest, since a rebased commit arrived after
 * its date. A date after the import is surely wrong, and counts for neither side.
 */
export function frontierAtShownTime(replica: ReplicaState, time: Hlc): Frontier {
  const { history } = replica;
  const frontier = new Map(frontierAtTime(history, time));
  const log = logOfImport(replica);
  if (log === null) return frontier;
  const folded = history.log(log)?.folded ?? 0;
  let [score, bestScore] = [0, 0];
  for (let seq = (frontier.get(log) ?? 0) + 1; seq <= folded; seq++) {
    if (history.record({ log, seq })?.part === true) continue;
    const commit = history.commitOnce({ log, seq });
    const date = dateIn(commit);
    if (date === null) break;
    const dated = hlcFromMs(date.seconds * 1_000);
    if (dated <= time) score += 1;
    else if (dated <= commit.header.hlc) score -= 1;
    if (score <= bestScore) continue;
    bestScore = score;
    frontier.set(log, seq);
  }
  return frontier;
}
