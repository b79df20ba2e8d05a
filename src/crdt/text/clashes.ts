/**
 * Tracks open clashes from one version of a text to the next: their position after each edit, and
 * the edits that decide them.
 */
import { editsBetween } from '../diff/diff.js';
import type { DiffEdit } from '../diff/myers.js';
import type { Clash } from '../merge/common/merged.js';
import { type TextOpId, textOpKey } from './op.js';
import { occursIn } from './pieceSearch.js';

/** A conflict between two versions that no author has decided yet. */
export interface OpenClash extends Clash {
  /** The op that wrote the version shown in the text. */
  readonly keptBy: TextOpId;
  readonly lostBy: TextOpId;
  /** Only in a list of conflicts: the further authors of `lost`. */
  readonly alsoLostBy?: readonly TextOpId[];
  /** Set if `lost` is a change that had merged, and waits for a decision: see `waiting.ts`. */
  readonly waiting?: WaitingState;
  /** Tells apart clashes that differ only in their position. */
  readonly nth?: number;
}

export type WaitingState = 'parked' | 'left' | 'contested';

/** True for a change that has no rival, so that it goes into the file with any decision. */
export function isWaitingChange({ waiting }: Pick<OpenClash, 'waiting'>): boolean {
  return waiting === 'parked' || waiting === 'left';
}

export interface TextWithClashes {
  readonly text: string;
  readonly clashes: readonly OpenClash[];
}

/** The clashes that stay open after an author changed `before` to `after`. */
export function clashesOpenAfterEdits(
  { text: before, clashes }: TextWithClashes,
  edits: readonly DiffEdit[],
  after: string,
): readonly OpenClash[] {
  const isOpen = (clash: OpenClash): boolean =>
    !edits.some((edit) => decides(edit, clash, before, after));
  return clashes.filter(isOpen).map((clash) => movedByEdits(clash, edits));
}

/**
 * Checks whether an edit decides a clash. It does if it changes or confirms the version shown, or
 * adds the other version next to it. New lines above, below or within don't decide anything.
 */
export function decides(
  edit: DiffEdit,
  { range, lost }: Clash,
  before: string,
  after: string,
): boolean {
  const [start, end] = range;
  const { aStart, aEnd } = edit;
  if (aStart > end || aEnd < start) return false;
  if (aStart < aEnd) return aStart < end && aEnd > start;
  const added = after.slice(edit.bStart, edit.bEnd);
  if (lost.trim() !== '' && containsWholeWords(added, lost.trim())) return true;
  const isWithin = start === end || (aStart > start && aStart < end);
  return isWithin && (added === '' || !isOfLines(added, before, aStart));
}

/** Checks whether an insertion adds whole lines and leaves the lines around it unchanged. */
function isOfLines(added: string, before: string, at: number): boolean {
  const isEnd = at === before.length;
  if (at === 0 || before[at - 1] === '\n') return isEnd || added.endsWith('\n');
  return /^\r?\n/.test(added) && (isEnd || /^\r?\n/.test(before.slice(at, at + 2)));
}

/** Adds the clashes that were open on either side, unless one side has decided them. */
export function mergeOpenClashes(
  text: string,
  fresh: readonly OpenClash[],
  base: TextWithClashes,
  sides: readonly TextWithClashes[],
): TextWithClashes {
  const open = new Map(fresh.map((clash) => [clashName(clash), clash]));
  for (const side of sides) {
    const edits = side.clashes.length === 0 ? [] : editsBetween(side.text, text);
    for (const clash of undecidedClashes(side, base, sides)) {
      const name = clashName(clash);
      if (!open.has(name)) open.set(name, movedByEdits(clash, edits));
    }
  }
  return { text, clashes: [...open.values()].sort(compareClashes) };
}

/** The clashes of a side, without those of the base that another side no longer has. */
export function undecidedClashes(
  side: TextWithClashes,
  base: TextWithClashes,
  sides: readonly TextWithClashes[],
): readonly OpenClash[] {
  const [before, ...open] = [base, ...sides].map(({ clashes }) => new Set(clashes.map(clashName)));
  return side.clashes.filter((clash) => {
    const name = clashName(clash);
    return !before!.has(name) || open.every((names) => names.has(name));
  });
}

export function compareClashes(a: OpenClash, b: OpenClash): number {
  return a.range[0] - b.range[0] || (clashName(a) < clashName(b) ? -1 : 1);
}

/** An empty range overlaps an equal one, and one that surrounds it. */
export function rangesOverlap(a: Clash['range'], b: Clash['range']): boolean {
  return (a[0] < b[1] && b[0] < a[1]) || sameRange(a, b);
}

export function sameRange(a: Clash['range'], b: Clash['range']): boolean {
  return a[0] === b[0] && a[1] === b[1];
}

/** Identifies a clash, wherever it is in the text. */
export function clashName({ keptBy, lostBy, lost, waiting, nth }: OpenClash): string {
  const ops = [keptBy, lostBy].map(textOpKey).join();
  return `${waiting ?? ''}${nth === undefined ? '' : `#${nth} `}${ops}${lost}`;
}

/** One commit may have made the same change at several places, and each must stay listed. */
export function withDistinctNames(clashes: readonly OpenClash[]): readonly OpenClash[] {
  const names = new Set<string>();
  let nth = 0;
  return clashes.map((given) => {
    let clash = given;
    while (names.has(clashName(clash))) clash = { ...given, nth: (nth += 1) };
    names.add(clashName(clash));
    return clash;
  });
}

/** Checks whether a text contains a piece that isn't part of longer words. */
export function containsWholeWords(text: string, piece: string): boolean {
  return occursIn(text, piece, isWholeWords);
}

export function isWholeWords(text: string, piece: string, start: number): boolean {
  const isWord = (at: number): boolean => /[\p{L}\p{N}_]/u.test(text.charAt(at));
  const end = start + piece.length;
  return !(isWord(start - 1) && isWord(start)) && !(isWord(end - 1) && isWord(end));
}

export function movedByEdits<T extends Pick<Clash, 'range'>>(
  clash: T,
  edits: readonly DiffEdit[],
): T {
  const [start, end] = clash.range;
  return { ...clash, range: [placeAfter(start, edits, 'bStart'), placeAfter(end, edits, 'bEnd')] };
}

/** Like `movedByEdits`, but new lines right above a clash don't become part of it. */
export function movedPastNewLines<T extends Pick<Clash, 'range'>>(
  clash: T,
  edits: readonly DiffEdit[],
  { before, after }: { readonly before: string; readonly after: string },
): T {
  const [start, end] = clash.range;
  const moved = movedByEdits(clash, edits);
  const above = edits.find(({ aStart, aEnd }) => aStart === start && aEnd === start);
  if (above === undefined || start === end || (start > 0 && before[start - 1] !== '\n'))
    return moved;
  const lines = after.slice(above.bStart, above.bEnd).lastIndexOf('\n') + 1;
  return { ...moved, range: [above.bStart + lines, moved.range[1]] };
}

/**
 * The new position of a place after edits. If an edit covers it, returns the start or end of that
 * edit.
 */
function placeAfter(place: number, edits: readonly DiffEdit[], within: 'bStart' | 'bEnd'): number {
  let shift = 0;
  for (const edit of edits) {
    if (edit.aStart >= place) break;
    if (edit.aEnd > place) return edit[within];
    shift = edit.bEnd - edit.aEnd;
  }
  return place + shift;
}
