/**
 * A *run* is a series of autosaves of one copy. Another commit of that copy or a pause ends it.
 * Commits of other devices don't, or two people who type at once would have no runs.
 */
import type { LogId } from '../../core/model/ids.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import { autosaveOf } from '../../repo/historyTables.js';
import type { Autosave } from '../../repo/indexQueries.js';
import { AUTOSAVE_MESSAGE, commitsOfChange, type CommitRef } from '../../repo/history/api.js';

const RUN_PAUSE_MS = 5 * 60_000;

type Source = Pick<ReplicaState, 'history' | 'fold' | 'index'>;

/** The commits of a log from the seq `first` to the seq `last`. */
export interface CommitRange {
  readonly log: LogId;
  readonly first: number;
  readonly last: number;
}

/** False for a void commit, so that `wn log` lists it. */
export function isAutosave({ history, fold }: Source, ref: CommitRef): boolean {
  const isFolded = ref.seq <= (history.log(ref.log)?.folded ?? -1);
  const record = isFolded ? history.record(ref) : null;
  if (record?.state !== 'live') return false;
  // Only the last part has the message, and the others may be a whole import.
  const last = record.part ? (commitsOfChange(history, ref).at(-1) ?? ref) : ref;
  if (history.record(last) === null) return false;
  return fold.groups.messagesAt(history, last).includes(AUTOSAVE_MESSAGE);
}

/**
 * The run that a commit belongs to. Null if the commit isn't an autosave. Calls `visit` with each
 * commit of the run, in no particular order.
 */
export function autosaveRunOf(
  source: Source,
  { log, seq }: CommitRef,
  visit?: (save: Autosave) => void,
): CommitRange | null {
  const read = autosaveReader(source, log);
  const start = read(seq);
  if (start === null) return null;
  visit?.(start);
  const endOf = (step: 1 | -1): number => {
    for (let save = start; ;) {
      const next = read(save.seq + step);
      if (next === null || Math.abs(next.timeMs - save.timeMs) >= RUN_PAUSE_MS) return save.seq;
      visit?.(next);
      save = next;
    }
  };
  return { log, first: endOf(-1), last: endOf(1) };
}

/** The returned function gives null for a commit that isn't an autosave. */
export function autosaveReader(source: Source, log: LogId): (seq: number) => Autosave | null {
  const { history, fold } = source;
  let near = new Map<number, Autosave>();
  return (seq) => {
    if (seq < 0) return null;
    if (!near.has(seq)) near = source.index.autosavesNear({ log, seq });
    const indexed = near.get(seq);
    if (indexed !== undefined || !isAutosave(source, { log, seq })) return indexed ?? null;
    const commit = history.commit({ log, seq });
    return autosaveOf(commit, fold.groups.of(commit));
  };
}

export function isInRun({ log, first, last }: CommitRange, ref: CommitRef): boolean {
  return ref.log === log && ref.seq >= first && ref.seq <= last;
}
