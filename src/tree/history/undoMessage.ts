/**
 * The message of an undo names the commits that it takes back. It is the only record of an undo, so
 * all versions of wn must be able to read its beginning.
 *
 *   undo ID                              `quotedMessages.ts` adds the message of that commit
 *   undo ID: adopt CHANGES               if that commit is an adoption, or an undo of one
 *   undo LAST: 12 autosaves from FIRST
 *   undo LAST: 30 commits of NAME        followed by a line FIRST..LAST for each log
 */
import { showId, type CommitId } from '../../core/model/ids.js';
import { commitByPrefix, commitsOfChange, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isAutosave, type CommitRange } from './autosaveRuns.js';
import { ADOPTION_PREFIX, withoutUndoPrefixes } from './quotedMessages.js';

export const SHORT_ID_CHARS = 10;
const MESSAGE = /^undo ([0-9a-hjkmnp-tv-z]{10})(?:: |$)/;
const RUN_MESSAGE = /^undo \w{10}: \d+ autosaves from (\w{10})$/;
const RANGE_LINE = /^([0-9a-hjkmnp-tv-z]{10})\.\.([0-9a-hjkmnp-tv-z]{10})$/gm;

export function shortCommitId(id: CommitId): string {
  return showId(id).slice(0, SHORT_ID_CHARS);
}

function nameOf({ history }: Replica, ref: CommitRef): string {
  return shortCommitId(history.record(ref)?.id ?? '');
}

function lastParts({ history }: Replica, commits: readonly CommitRef[]): readonly CommitRef[] {
  return commits.filter((ref) => history.record(ref)?.part === false);
}

/** For one change, or for the run of autosaves that ends with it. */
export function undoMessage(
  replica: Replica,
  ref: CommitRef,
  run: readonly CommitRef[] = [],
): string {
  const name = `undo ${nameOf(replica, ref)}`;
  const saves = lastParts(replica, run);
  if (saves.length > 1)
    return `${name}: ${saves.length} autosaves from ${nameOf(replica, saves[0]!)}`;
  const adopted = ADOPTION_PREFIX.exec(withoutUndoPrefixes(commitMessageOf(replica, ref)))?.[1];
  return adopted === undefined ? name : `${name}: adopt ${adopted}`;
}

/** `commits` are in the order of their times. */
export function periodUndoMessage(
  replica: Replica,
  author: string,
  commits: readonly CommitRef[],
): string {
  const { length } = lastParts(replica, commits);
  const ranges = [...Map.groupBy(commits, ({ log }) => log).values()].map(
    (ofLog) => `${nameOf(replica, ofLog[0]!)}..${nameOf(replica, ofLog.at(-1)!)}`,
  );
  // A device chooses its own name, which must not add a line to the list.
  const what = `${length} commit${length === 1 ? '' : 's'} of ${author.replace(/\s/g, ' ')}`;
  return `undo ${nameOf(replica, commits.at(-1)!)}: ${what}\n\n${ranges.join('\n')}`;
}

/** The commits that a commit takes back. Empty if it isn't an undo. */
export function commitsUndoneBy(replica: Replica, undoing: CommitRef): readonly CommitRange[] {
  const { history } = replica;
  const message = commitMessageOf(replica, undoing);
  const named = MESSAGE.exec(message)?.[1];
  const target = named === undefined ? null : commitByPrefix(history, named);
  if (target === null) return [];
  const between = (from: string, last: CommitRef | null): readonly CommitRange[] => {
    const first = commitByPrefix(history, from);
    if (last === null || first?.log !== last.log) return [];
    return [{ log: last.log, first: commitsOfChange(history, first)[0]!.seq, last: last.seq }];
  };
  const listed = [...message.matchAll(RANGE_LINE)];
  if (listed.length > 0)
    return listed.flatMap(([, first, last]) => between(first!, commitByPrefix(history, last!)));
  // In earlier versions, a redo repeats the end of a run's message, but names the undo.
  const firstSave = RUN_MESSAGE.exec(message)?.[1];
  return between(firstSave && isAutosave(replica, target) ? firstSave : named!, target);
}

/** Whether a commit is an undo. An undo of an undo is a redo, and counts as a change. */
export function isUndo(replica: Replica, ref: CommitRef): boolean {
  let undos = 0;
  for (let at: CommitRef | null = ref; at !== null;) {
    const message = commitMessageOf(replica, at);
    const target = MESSAGE.exec(message)?.[1];
    if (target === undefined) break;
    undos += 1;
    // The undo of a period is no redo, even if the period ends with an undo.
    at = message.search(RANGE_LINE) < 0 ? commitByPrefix(replica.history, target) : null;
  }
  return undos % 2 === 1;
}

/** The beginning of the id of the commit that this one undoes; null if it isn't an undo. */
export function undoTargetPrefix(replica: Replica, ref: CommitRef): string | null {
  return MESSAGE.exec(commitMessageOf(replica, ref))?.[1] ?? null;
}

export function commitMessageOf({ history, fold }: Replica, ref: CommitRef): string {
  const groups = fold.groups.of(history.commit(ref));
  return groups.find((group) => typeof group?.msg === 'string')?.msg ?? '';
}
