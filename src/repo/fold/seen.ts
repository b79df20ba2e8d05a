/**
 * `seen` ops declare how far an author had folded the strong log. A commit stays pending until the
 * strong log is here up to that entry, or a recovery has dropped it. For a released field, `seen` decides which ordinary writes
 * count. An entry mark also names an entry, and every change has one, but it decides nothing in the fold.
 */
import type { OpGroup } from '../../core/model/commit.js';
import { decodeEntryMark, entryMarkSalt, type EntryMark } from '../../core/model/entryMark.js';
import type { CommitRef, History } from '../history/history.js';
import { decodeSeq, encodeSeq, type LogNumber } from '../index/records.js';
import { key, seqOfKey, type Key } from '../index/tables.js';

/** The last entry that a commit declares as seen. 0 if it declares none. */
export function strongIndexDeclaredIn(groups: readonly (OpGroup | null)[]): number {
  let index = 0;
  for (const group of groups) {
    for (const op of group?.ops ?? []) if (op.op === 'seen') index = Math.max(index, op.index);
  }
  return index;
}

export function recordSeenStrongIndex(history: History, at: CommitRef, index: number): void {
  const number = history.log(at.log)?.number;
  if (number !== undefined)
    history.tables.put(key.strongKnowledge(number, at.seq), encodeSeq(index));
}

/** The commits of a log from `from` on that declare an entry as seen, with that entry. */
export function* declarationsFrom(
  history: History,
  from: CommitRef,
): Generator<{ readonly seq: number; readonly index: number }> {
  const number = history.log(from.log)?.number ?? 0;
  const rows = history.tables.from(
    key.strongKnowledgeOf(number),
    key.strongKnowledge(number, from.seq),
  );
  for (const [at, index] of rows) yield { seq: seqOfKey(at), index: decodeSeq(index) };
}

/**
 * The last strong log entry that the author had declared as seen up to the commit `at`; 0 if none.
 * Includes declarations in the log that this one continues.
 */
export function strongIndexSeenAt(history: History, at: CommitRef): number {
  const found = lastRowUpTo(history, at, key.strongKnowledgeOf, key.strongKnowledge);
  return found === null ? 0 : decodeSeq(found);
}

export function recordEntryMark(history: History, at: CommitRef, mark: EntryMark): void {
  history.tables.put(key.entryMark(history.log(at.log)!.number, at.seq), entryMarkSalt(mark));
}

/** The author's last entry mark up to the commit `at`, also in the log that this one continues. */
export function entryMarkAt(history: History, at: CommitRef): EntryMark | null {
  const found = lastRowUpTo(history, at, key.entryMarksOf, key.entryMark);
  return found && decodeEntryMark(found);
}

function lastRowUpTo(
  history: History,
  at: CommitRef,
  prefixOf: (log: LogNumber) => Key,
  keyOf: (log: LogNumber, seq: number) => Key,
): Uint8Array | null {
  let place: CommitRef | null = at;
  while (place !== null) {
    const log = history.log(place.log);
    if (log === null) return null;
    const found = history.tables.floor(prefixOf(log.number), keyOf(log.number, place.seq));
    if (found !== undefined) return found[1];
    place = log.link;
  }
  return null;
}
