/**
 * Carries clashes through an undo or a restore. Its author goes back to an earlier text, and doesn't
 * choose between the versions of a conflict. So a conflict ends only if the text has its other
 * version now, and the undo of a decision lists again what that decision closed.
 */
import { editsBetween } from '../diff/diff.js';
import type { DiffEdit } from '../diff/myers.js';
import {
  clashName,
  compareClashes,
  containsWholeWords,
  decides,
  isWaitingChange,
  movedByEdits,
  movedPastNewLines,
  rangesOverlap,
  withDistinctNames,
  type OpenClash,
  type TextWithClashes,
} from './clashes.js';
import { sameTextOpId, type TextOpId } from './op.js';
import {
  asLeftIfParked,
  contestedWhereOverlapping,
  waitingAfter,
  type ChangeUnderWaiting,
} from './waiting.js';

export interface UndoneEdit {
  readonly name: TextOpId;
  readonly before: TextWithClashes;
  readonly after: TextWithClashes;
}

export interface Revert {
  readonly isRestore: boolean;
  /** Newest first. */
  readonly undone: readonly UndoneEdit[];
}

type RevertingChange = Omit<ChangeUnderWaiting, 'before' | 'open'>;

export function clashesAfterRevert(
  seen: TextWithClashes,
  change: RevertingChange,
  { isRestore, undone }: Revert,
): readonly OpenClash[] {
  let states = [seen];
  for (const { before, after } of undone) {
    const opened = clashesNotIn(after.clashes, before.clashes);
    states = [
      { text: before.text, clashes: clashesNotIn(before.clashes, after.clashes) },
      ...states.map(({ text, clashes }) => ({ text, clashes: clashesNotIn(clashes, opened) })),
    ];
  }
  const carried = states.flatMap(({ text, clashes }) => {
    const isWithdrawn = (clash: OpenClash): boolean =>
      undone.some(
        ({ name, before, after }) =>
          sameTextOpId(name, clash.lostBy) &&
          hasWrittenLost({ before: before.text, after: after.text }, clash, text),
      );
    const standing = clashes.filter((clash) => !isWithdrawn(clash));
    return standing.length === 0 ? [] : carriedOver({ text, clashes: standing }, change, isRestore);
  });
  return combined(carried);
}

export function clashesNotIn(
  clashes: readonly OpenClash[],
  others: readonly OpenClash[],
): readonly OpenClash[] {
  const names = new Set(others.map(clashName));
  return clashes.filter((clash) => !names.has(clashName(clash)));
}

/** Checks that an edit wrote the other version of a clash in `text`. `lostBy` alone may be a guess. */
export function hasWrittenLost(
  { before, after }: { readonly before: string; readonly after: string },
  { range, lost }: OpenClash,
  text: string,
): boolean {
  const piece = lost === '' ? text.slice(...range) : lost;
  const gain = after.split(piece).length - before.split(piece).length;
  return lost === '' ? gain < 0 : gain > 0;
}

function carriedOver(
  { text: before, clashes }: TextWithClashes,
  change: RevertingChange,
  isRestore: boolean,
): readonly OpenClash[] {
  const { after, by } = change;
  const texts = { before, after };
  const edits = editsBetween(before, after);
  const open = new Map<OpenClash, OpenClash>();
  const touched: OpenClash[] = [];
  for (const clash of clashes.filter(({ waiting }) => waiting === undefined)) {
    if (!edits.some((edit) => decides(edit, clash, before, after)))
      open.set(clash, movedPastNewLines(clash, edits, texts));
    // With `keptOnly`, the text had both versions, and nothing is hidden.
    else if (clash.keptOnly === undefined) touched.push(clash);
  }
  const back = touched.filter((clash) => isLostBack(clash, edits, texts));
  const hidden = touched
    .filter((clash) => !back.includes(clash))
    .map((clash) => {
      const shown = back.find(({ range }) => rangesOverlap(range, clash.range));
      return { ...clash, keptBy: shown?.lostBy ?? by };
    });
  // An undo takes out only the undone work. A restore also takes out what a rival had in the file.
  const displaced = touched
    .filter(({ keptBy }) => isRestore && keptBy.log !== by.log)
    .map(({ range, keptBy }) => ({
      range,
      lost: before.slice(...range),
      keptBy: by,
      lostBy: keptBy,
    }));
  const waiting = clashes.filter((clash) => clash.waiting !== undefined);
  return waitingAfter([...hidden, ...displaced, ...waiting], { ...change, before, open }).filter(
    ({ range, lost }) => lost !== after.slice(...range),
  );
}

/** Looks only at the place itself, because a short value may also occur elsewhere. */
function isLostBack(
  clash: OpenClash,
  edits: readonly DiffEdit[],
  { before, after }: { readonly before: string; readonly after: string },
): boolean {
  const piece = clash.lost.trim();
  let [start, end] = movedByEdits(clash, edits).range;
  if (piece === '') return after.slice(start, end).trim() === '';
  for (const edit of edits.filter((each) => decides(each, clash, before, after)))
    [start, end] = [Math.min(start, edit.bStart), Math.max(end, edit.bEnd)];
  const isAt = (text: string, from: number, to: number): boolean =>
    containsWholeWords(text.slice(Math.max(0, from - piece.length), to + piece.length), piece);
  return isAt(after, start, end) && !isAt(before, ...clash.range);
}

/** Joins the clashes that came from different texts. Of two equal ones, the first stays. */
function combined(clashes: readonly OpenClash[]): readonly OpenClash[] {
  const distinct = Array.from(
    Map.groupBy(clashes, ({ range, lost }) => `${range.join()} ${lost}`).values(),
    ([first]) => first!,
  );
  const changesAt = Map.groupBy(distinct.filter(isWaitingChange), ({ range }) => range.join());
  const pairs = distinct.filter(
    ({ waiting, range }) => waiting === 'parked' && changesAt.get(range.join())!.length === 1,
  );
  const all = contestedWhereOverlapping(distinct, new Set(pairs)).toSorted(compareClashes);
  const hasConflict = all.some(({ waiting }) => waiting !== 'parked');
  return withDistinctNames(hasConflict ? all : all.map(asLeftIfParked));
}
