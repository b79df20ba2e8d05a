/** Dates the files of a job's folder by the history, so that `make` builds what is out of date. */
import { memoize } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { hlcMs, stampLog, stampTime, type Stamp } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import { STRONG_LOG_ID } from '../../repo/fold/api.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { matchesPathFilter, parentPath } from '../../tree/paths/names.js';
import { BuildHistory, stateOfJob } from './builds.js';
import type { StateListing } from './listing.js';

/** Some disks keep only whole seconds, and what the command writes must be newer than all it has got. */
const MARGIN_MS = 2_000;

/** By path. What has no date here keeps the time at which it is written. */
export function fileDates(
  replica: Replica,
  listing: StateListing,
  outputs: readonly string[],
): ReadonlyMap<string, number> {
  const [own, dates] = [new Map<string, number>(), new Map<string, number>()];
  const newestMs = replica.ports.clock.wallMs() - MARGIN_MS;
  const changeDates = datesOfChanges(replica, listing, newestMs);
  const firstMissed = firstEditsMissed(replica, listing);
  for (const [path, { type, changedAt, write }] of listing) {
    if (changedAt === null || type === 'symlink') continue;
    // A build that has arrived after an edit, but has never seen it, mustn't pass for current.
    const missed = write && firstMissed(write.job);
    const limitMs = missed === null ? Infinity : changeDates.get(missed)! - MARGIN_MS / 2;
    const ms = Math.min(changeDates.get(changedAt)!, limitMs);
    if (outputs.length > 0 && matchesPathFilter(path, outputs)) own.set(path, ms);
    else if (type === 'file') dates.set(path, ms);
  }
  const oldestMs = [...dates.values()].reduce((a, b) => Math.min(a, b), newestMs);
  const newestOwnMs = [...own.values()].reduce((a, b) => Math.max(a, b), 0);
  for (const [path, ms] of own) dates.set(path, oldestMs - MARGIN_MS - (newestOwnMs - ms));
  dateBuiltFolders(listing, dates);
  return dates;
}

/**
 * The changes of one commit share a date. Each commit is at least `MARGIN_MS` older than the next, and
 * is dated back where needed, because `make` takes a target with its source's date for current.
 */
function datesOfChanges(
  { history }: Replica,
  listing: StateListing,
  newestMs: number,
): ReadonlyMap<Stamp, number> {
  const stamps = [...listing.values()].flatMap(({ changedAt }) => changedAt ?? []);
  const dates = new Map<Stamp, number>();
  let commit = { log: '', firstTime: 0n, ms: newestMs + MARGIN_MS };
  for (const at of stamps.sort().reverse()) {
    const [log, time] = [stampLog(at), stampTime(at)];
    if (log !== commit.log || time < commit.firstTime) {
      const ref = commitOfStamp(history, at);
      const firstTime = ref === null ? time : history.record(ref)!.hlc;
      commit = { log, firstTime, ms: Math.min(hlcMs(time), commit.ms - MARGIN_MS) };
    }
    dates.set(at, commit.ms);
  }
  return dates;
}

/** For a builder, the oldest version by a person that the folder has, and its state lacked. */
function firstEditsMissed(replica: Replica, listing: StateListing): (job: string) => Stamp | null {
  const builds = new BuildHistory(replica);
  let edits: readonly Stamp[] | undefined;
  return memoize(Infinity, (id: string) => {
    const builder = builds.jobOf({ job: id });
    const state = builder?.job.at ? orNull(() => stateOfJob(replica, builder)) : null;
    if (state === null) return null;
    edits ??= [...listing.values()]
      .flatMap(({ type, changedAt, write }) => (type === 'file' && !write && changedAt) || [])
      .sort();
    const lastTimeIn = memoize(Infinity, (log: LogId) => lastTime(replica, state, log));
    return edits.find((at) => stampTime(at) > lastTimeIn(stampLog(at))) ?? null;
  });
}

function lastTime({ history, strong }: Replica, state: Moment, log: LogId): bigint {
  const { frontier, strongIndex = 0 } = state;
  if (log === STRONG_LOG_ID)
    return strongIndex === 0 ? -1n : strong.history.commit(strongIndex).hlc;
  const seq = frontier.get(log);
  return seq === undefined ? -1n : history.lastTimeOf({ log, seq });
}

/** A folder can be a target of `make`. One that has only built files is as old as the oldest of them. */
function dateBuiltFolders(listing: StateListing, dates: Map<string, number>): void {
  if (![...listing.values()].some(({ write }) => write !== null)) return;
  const oldestIn = new Map<string, number | null>();
  for (const [path, { type, write }] of [...listing].reverse()) {
    const ms = type === 'folder' ? oldestIn.get(path) : write && dates.get(path);
    if (type === 'folder' && ms != null) dates.set(path, ms);
    const beside = oldestIn.get(parentPath(path));
    oldestIn.set(
      parentPath(path),
      ms == null || beside === null ? null : Math.min(ms, beside ?? ms),
    );
  }
}
