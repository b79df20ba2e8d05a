/**
 * Decides whether an edit may follow its line into the other side's version. The line must be
 * unique, and its parent must survive. Otherwise the edit of a deleted entry could land in a new
 * entry that only looks alike.
 */
import { MERGE_SIDES, otherSide, type MergeSide, type ThreeWay } from '../common/merged.js';
import type { LineChanges, LineComparison } from '../outline/comparison.js';
import { identifyLines } from '../outline/identifyLines.js';
import type { Outline } from '../outline/outline.js';
import { hasWords, isBlank, wordingOf } from '../outline/syntax.js';
import { applyLineMoves, type LineMove } from './applyMoves.js';
import type { Region } from '../common/regions.js';
import { wordsOf } from '../common/units.js';

/** The versions with the moves of both sides. Null if no side changed a line that the other moved. */
export function withMovesApplied({ versions, changes }: LineComparison): ThreeWay<string> | null {
  if (![...changes.earlier.removed.keys()].some((at) => changes.later.removed.has(at))) return null;
  const [one, other] = MERGE_SIDES.map((side) => {
    const moves = movesOf(changes[side]);
    const isContested = moves.some(({ line }) => changes[otherSide(side)].removed.has(line));
    return [
      { lines: versions[side].lines, edits: changes[side].edits },
      isContested ? moves : [],
    ] as const;
  });
  return applyLineMoves(versions.base.lines, one!, other!);
}

function movesOf(changes: LineChanges): readonly LineMove[] {
  const { base, side, removed, added } = changes;
  const places = new Map(Array.from(added.keys(), (at) => [wordingOf(side.lines[at]!), at]));
  const moves = new Map<number, number>();
  for (const from of removed.keys()) {
    const line = base.lines[from]!;
    const to = places.get(wordingOf(line));
    if (to === undefined || removed.get(from) === added.get(to) || !hasWords(line)) continue;
    if (isUnique(line, changes) && keepsParent(from, changes) && !isInOtherEntry(from, to, changes))
      moves.set(from, to);
  }
  if (moves.size === 0) return [];
  const [before, after] = identifyLines(base, side);
  for (const [from, to] of moves) {
    // A line that was replaced here, and is equal to one in a new entry, hasn't moved there.
    const isByChance =
      before.texts[from] === after.texts[to] && before.anchors[from] !== after.anchors[to];
    const { bStart, bEnd } = removed.get(from)!;
    if (isByChance && bStart < bEnd && base.count(side.lines[bStart]!) === 0) moves.delete(from);
  }
  // The repeated lines of an entry move with their anchor.
  const anchors = new Set(Array.from(moves.keys(), (at) => before.texts[at]));
  const targets = Map.groupBy([...added.keys()].reverse(), (at) => after.ids[at]);
  for (const from of removed.keys()) {
    if (moves.has(from) || !anchors.has(before.anchors[from])) continue;
    const to = targets.get(before.ids[from])?.pop();
    if (to !== undefined) moves.set(from, to);
  }
  return Array.from(moves, ([line, to]) => ({ line, to })).sort((a, b) => a.to - b.to);
}

function isUnique(line: string, { base, side }: LineChanges): boolean {
  return base.count(line) === 1 && side.count(line) === 1;
}

/** False if a side has deleted an ancestor of a line. */
function keepsParent(at: number, { base, side, removed }: LineChanges): boolean {
  for (let parent = base.parentOf(at); removed.has(parent); parent = base.parentOf(parent)) {
    if (side.count(base.lines[parent]!) === 0) return false;
  }
  return true;
}

/** Checks for a line whose nearest unique neighbour is gone, and is a new line at the other place. */
function isInOtherEntry(from: number, to: number, { base, side }: LineChanges): boolean {
  if (base.syntax.prose && base.syntax.isItem(base.lines[from]!)) return false;
  const isLacking = (own: Outline, other: Outline, at: number, step: number): boolean => {
    let next = at + step;
    while (
      own.lines[next] !== undefined &&
      (isBlank(own.lines[next]) || own.count(own.lines[next]!) > 1)
    )
      next += step;
    return own.lines[next] !== undefined && other.count(own.lines[next]!) === 0;
  };
  return [-1, 1].some(
    (step) => isLacking(base, side, from, step) && isLacking(side, base, to, step),
  );
}

/** The side whose change in a region would end up in an entry that it wasn't made for. */
export function sideWithStrayEdit(
  { changes }: LineComparison,
  region: Region,
): MergeSide | undefined {
  return MERGE_SIDES.find((side) => {
    const [own, other] = [changes[side], changes[otherSide(side)]];
    const extended = new Set<number>();
    for (let at = region[side][0]; at < region[side][1]; at += 1) {
      const edit = own.added.get(at);
      if (edit && edit.aStart === edit.aEnd && needsParent(own.side, at))
        extended.add(own.side.parentOf(at));
    }
    for (let at = region.base[0]; at < region.base[1]; at += 1) {
      const edit = other.removed.get(at);
      const isStray = own.removed.has(at)
        ? edit === undefined && hasNewParent(at, other)
        : edit !== undefined && edit.bStart === edit.bEnd && extended.has(own.placeOf(at));
      if (isStray) return true;
    }
    return false;
  });
}

/** In prose, the merge of blocks brings back a deleted heading or item, but not a paragraph. */
function needsParent(text: Outline, at: number): boolean {
  const parent = text.parentOf(at);
  if (text.rankOf(parent) < text.rankOf(at)) return !text.syntax.prose;
  return parent > 0 && isBlank(text.lines[parent - 1]) && !text.syntax.isItem(text.lines[at]!);
}

function hasNewParent(at: number, changes: LineChanges): boolean {
  const { base, side, removed, added } = changes;
  const [before, now] = [base.parentOf(at), side.parentOf(changes.placeOf(at))];
  if (before < 0 || !added.has(now) || keepsWording(base.lines[before]!, side.lines[now]!))
    return false;
  const isInPlace = !removed.has(before) || removed.get(before) === added.get(now);
  return !isInPlace || !isUnique(base.lines[at]!, changes);
}

/** A check box, or a keyword such as `DONE` in org and Logseq. */
const TASK_STATE = /^\s*(?:(?:[-+\u2022]|\*+|\d+[.)])\s+)?(\[.\]|[A-Z]{3,9})\s/;

/** Checks whether one side ticked a task, and the other side wrote another task in its place. */
export function isTickOfReplacedTask(units: ThreeWay<string>): boolean {
  // In a todo.txt, only a finished task has a mark.
  const isCrossed = (unit: string): boolean => unit.startsWith('x ');
  const hasCross = Object.values(units).some(isCrossed);
  const stateOf = (unit: string): string | boolean | undefined =>
    hasCross ? isCrossed(unit) : TASK_STATE.exec(unit)?.[1];
  const { base } = units;
  if (stateOf(base) === undefined || stateOf(units.earlier) === stateOf(units.later)) return false;
  return MERGE_SIDES.some((side) => {
    const [own, other] = [units[side], units[otherSide(side)]];
    return stateOf(own) === stateOf(base) && !keepsWording(base, own) && !keepsWording(other, own);
  });
}

/** True if an edit only added words, only removed words, or corrected their spelling. */
function keepsWording(before: string, after: string): boolean {
  const [old, young] = [before, after].map(
    (line) => new Set(wordsOf(wordingOf(line).toLowerCase())),
  );
  const gone = [...old!].filter((word) => !young!.has(word));
  const come = [...young!].filter((word) => !old!.has(word));
  return come.length === 0 || gone.every((word, at) => isRespelled(word, come[at] ?? ''));
}

/** Checks for one letter more or less, or two swapped letters. Other numbers are other things. */
function isRespelled(one: string, other: string): boolean {
  if (/\d/.test(one + other)) return false;
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const [a, b] = [one.slice(at), other.slice(at)];
  return a.slice(1) === b || a === b.slice(1) || a === b.charAt(1) + b.charAt(0) + b.slice(2);
}
