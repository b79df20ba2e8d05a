/**
 * Finds what a save does to the lines that others have decided since an earlier version. It goes by
 * the diffs, so an equal line elsewhere in the file hides nothing. Pure functions.
 */
import { diffByLine, withFinalNewline } from '../../crdt/diff/lines.js';
import { keptPositions } from '../../crdt/diff/myers.js';
import type { LackedChanges } from './staleSaveEvidence.js';

/** `dropped` and `revived` are the places that the save has as they were before the decisions. */
export interface DecidedLines extends LackedChanges {
  /** False if the save only takes decisions back, which is a deliberate revert. */
  readonly hasOtherChange: boolean;
  /** Those of `revived` that are at a place where others have deleted lines. */
  readonly undeleted: readonly string[];
  /** Lines that others have added, and in whose place the save has its own. */
  readonly replaced: readonly string[];
  /** Lines that others have added, and beside which the save adds its own. */
  readonly adjacent: readonly string[];
}

type Edit = ReturnType<typeof diffByLine>['edits'][number];

/** The decisions have turned `opened` into `current`. */
export function compareWithDecisions(opened: string, current: string, saved: string): DecidedLines {
  const [theirs, mine, commit] = [diff(opened, current), diff(opened, saved), diff(current, saved)];
  const [gone, fresh] = [commit.edits.flatMap(commit.removed), commit.edits.flatMap(commit.added)];
  const [isGone, isFresh] = [new Set(gone), new Set(fresh)];
  const inSaved = keptPositions(mine.edits, mine.before.length);
  const places: Partial<Record<LineKind, readonly number[]>>[] = [];
  let next = 0;
  for (const edit of theirs.edits) {
    while (next < mine.edits.length && mine.edits[next]!.aEnd < edit.aStart) next += 1;
    let end = next;
    while (end < mine.edits.length && mine.edits[end]!.aStart <= edit.aEnd) end += 1;
    const rivals = mine.edits.slice(next, end);
    const ownGrowth = rivals.reduce((sum, rival) => sum + growthOf(rival), 0);
    const dropped = theirs.added(edit).filter((at) => isGone.has(at));
    const revived = theirs
      .removed(edit)
      .map((at) => inSaved[at]!)
      .filter((at) => isFresh.has(at));
    const isTyped = (): boolean => rivals.flatMap(mine.added).some((at) => isFresh.has(at));
    if (revived.length > 0)
      places.push({ dropped, revived, undeleted: revived.length > dropped.length ? revived : [] });
    else if (growthOf(edit) <= 0) continue;
    else if (dropped.length > 0) {
      const isTypedOver = (ownGrowth > 0 || edit.aEnd > edit.aStart) && isTyped();
      places.push(isTypedOver ? { replaced: dropped } : { dropped });
    } else if (ownGrowth > growthOf(edit) && isTyped())
      places.push({ adjacent: theirs.added(edit) });
  }
  const linesOf = (kind: LineKind, lines = commit.before): readonly string[] =>
    places.flatMap((place) => place[kind] ?? []).map((at) => lines[at]!.trim());
  const [dropped, revived] = [linesOf('dropped'), linesOf('revived', commit.after)];
  const hasOtherChange = gone.length > dropped.length || fresh.length > revived.length;
  return {
    dropped,
    revived,
    hasOtherChange,
    undeleted: linesOf('undeleted', commit.after),
    replaced: linesOf('replaced'),
    adjacent: linesOf('adjacent'),
  };
}

type LineKind = Exclude<keyof DecidedLines, 'hasOtherChange'>;

/** The lines of `before` that `after` has changed or deleted. */
export function removedLines(before: string, after: string): readonly string[] {
  const { edits, removed, before: lines } = diff(before, after);
  return edits.flatMap(removed).map((at) => lines[at]!.trim());
}

/** `removed` and `added` give the positions of an edit's lines, without the blank ones. */
function diff(from: string, to: string) {
  const [before, after] = [from.split('\n'), to.split('\n')];
  // In JSON, a line gets a comma when somebody adds the next one.
  const comparable = (text: string): string => withFinalNewline(text).replaceAll(',\n', '\n');
  const positions = (lines: readonly string[], start: number, end: number): readonly number[] =>
    lines.slice(start, end).flatMap((line, offset) => (line.trim() === '' ? [] : start + offset));
  return {
    before,
    after,
    edits: diffByLine(comparable(from), comparable(to)).edits,
    removed: ({ aStart, aEnd }: Edit) => positions(before, aStart, aEnd),
    added: ({ bStart, bEnd }: Edit) => positions(after, bStart, bEnd),
  };
}

function growthOf({ aStart, aEnd, bStart, bEnd }: Edit): number {
  return bEnd - bStart - (aEnd - aStart);
}

/** The lines of `saved` that are edits of lines which the decisions have deleted. */
export function editsOfDeletedLines(
  opened: string,
  current: string,
  saved: string,
): readonly string[] {
  const [theirs, mine, commit] = [diff(opened, current), diff(opened, saved), diff(current, saved)];
  const isFresh = new Set(commit.edits.flatMap(commit.added));
  const deleted = new Set(
    theirs.edits.filter((edit) => growthOf(edit) < 0).flatMap(theirs.removed),
  );
  return mine.edits
    .filter((edit) => mine.removed(edit).some((at) => deleted.has(at)))
    .flatMap(mine.added)
    .flatMap((at) => (isFresh.has(at) ? mine.after[at]!.trim() : []));
}
