/**
 * Incomplete commits: a valid signature over content that this copy doesn't have. The header holds
 * only the hash of each group, so any copy in between can detach a group without breaking the
 * signature. Such commits are refused on arrival, but earlier versions stored them. A stored one
 * folds without its content, as it always did. For a sync, its log ends before it, so that peers
 * send the commit again and never get it from here.
 */
import type { Commit } from '../../core/model/commit.js';
import type { LogId } from '../../core/model/ids.js';
import type { CommitRef, History } from './history.js';
import type { RejectedRun } from './transfer.js';
import type { LogRecord } from '../index/records.js';
import { key } from '../index/tables.js';

/** Few copies ever have such a commit. Looking for this key spares the others a search in each log. */
const HAD_ANY = key.meta('hadIncomplete');

/** Why a commit's content can't be read; null if it can. Only this function decides that. */
export function whyIncomplete({ header, groups }: Commit): string | null {
  if (groups.includes(null)) return 'its content was left out on the way';
  const isSealed = header.groups.some(({ form }) => form === 'sealed');
  return isSealed ? 'its content is encrypted, which this version of wn can’t read' : null;
}

/** Records a stored commit in the index if it is incomplete. */
export function noteIfIncomplete(history: History, commit: Commit): void {
  if (whyIncomplete(commit) === null) return;
  const log = history.log(commit.log)?.number ?? 0;
  history.tables.setFlag(key.incomplete(log, commit.header.seq));
  history.tables.setFlag(HAD_ANY);
}

/** The stored commits that are incomplete, in the order of their logs. */
export function incompleteCommits(history: History): readonly CommitRef[] {
  return history.tables.suffixes(key.table('incomplete')).map((row) => history.refOfKey(row));
}

/** True if this copy stores the commit with its content. */
export function holdsWhole(history: History, at: CommitRef): boolean {
  const log = history.log(at.log);
  if (log === null || history.record(at) === null) return false;
  return !history.tables.has(key.incomplete(log.number, at.seq));
}

/** True if this commit or an earlier one of its log is incomplete. */
export function isAfterIncomplete(history: History, { log, seq }: CommitRef): boolean {
  if (!history.tables.has(HAD_ANY)) return false;
  const number = history.log(log)?.number ?? 0;
  return history.tables.floor(key.incompleteIn(number), key.incomplete(number, seq)) !== undefined;
}

/**
 * For each log with an incomplete commit, the last seq that this copy offers to others. That is the
 * last signed commit before the incomplete one, because a run has to end at a signature.
 */
function offeredEnds(history: History): ReadonlyMap<LogId, number> {
  const ends = new Map<LogId, number>();
  for (const { log, seq } of incompleteCommits(history)) {
    if (ends.has(log)) continue;
    let end = seq - 1;
    while (history.record({ log, seq: end })?.signed === false) end -= 1;
    ends.set(log, end);
  }
  return ends;
}

/** The records of logs as peers see them: each ends at its offered end. */
export function offeredLogs(history: History, records = history.allLogs()): readonly LogRecord[] {
  const ends = offeredEnds(history);
  return records.map((record) => {
    const log = history.logIdOf(record);
    const seq = ends.get(log);
    if (seq === undefined) return record;
    const id = history.record({ log, seq })?.id ?? '';
    const stored = { seq, id, lastTime: history.lastTimeOf({ log, seq }) };
    return { ...record, stored, folded: Math.min(record.folded, seq) };
  });
}

/** What this copy withholds because of incomplete commits, for a reader that can see its logs. */
export function incompleteAsRejected(history: History): readonly RejectedRun[] {
  const ends = offeredEnds(history);
  return incompleteCommits(history).map(({ log, seq }) => {
    const commit = history.commit({ log, seq });
    const { dev, epoch } = commit.header;
    const [from, to] = [(ends.get(log) ?? seq) + 1, history.log(log)?.stored.seq ?? seq];
    const why = whyIncomplete(commit) ?? '';
    return { why, commits: { dev, epoch, from, to, seq, id: commit.id } };
  });
}
