/**
 * A line diff that keeps entries whole. The shortest diff would match the lines that all entries
 * share, and turn "one deleted, one added" into an edit of each entry in between.
 */
import { sequenceEdits, uniqueAnchors } from '../../diff/lines.js';
import { newDiffBudget, shiftEdit, type DiffEdit, withoutCommonEnds } from '../../diff/myers.js';
import { identifyLines, type IdentityPair, type LineIdentities } from './identifyLines.js';
import type { Outline } from './outline.js';
import { hasWords } from './syntax.js';

export interface LineEdit extends DiffEdit {
  /** Set if old and new lines are equal only by chance, because they are in different entries. */
  readonly isIndivisible?: true;
}

export function diffOutlines(base: Outline, side: Outline): readonly LineEdit[] {
  const middle = withoutCommonEnds(base.lines, side.lines);
  const size = Math.max(middle.aEnd - middle.aStart, middle.bEnd - middle.bStart);
  if (size <= 1) return size === 0 ? [] : [middle];
  const identities = identifyLines(base, side);
  const edits = divided(editsBetweenAnchors(identities), identities, base, side);
  const slid: LineEdit[] = [];
  edits.forEach((edit, at) => {
    const end = (edits[at + 1]?.aStart ?? base.lines.length + 1) - 1;
    slid.push(atBestPlace(edit, base, side, [(slid.at(-1)?.aEnd ?? -1) + 1, end]));
  });
  return slid;
}

/** Matches the anchors first, and then the lines between them. */
function editsBetweenAnchors([base, side]: IdentityPair): readonly DiffEdit[] {
  const onlyAnchors = ({ ids, anchors }: LineIdentities, filler: number): Int32Array =>
    ids.map((id, at) => (id === anchors[at] ? id : filler));
  const pairs = uniqueAnchors(onlyAnchors(base, -1), onlyAnchors(side, -2));
  const [a, b] = [base.ids, side.ids];
  const [edits, budget] = [[] as DiffEdit[], newDiffBudget()];
  let [from, to] = [0, 0];
  for (const [nextFrom, nextTo] of [...pairs, [a.length, b.length] as const]) {
    if (from < nextFrom || to < nextTo) {
      for (const edit of sequenceEdits(a.subarray(from, nextFrom), b.subarray(to, nextTo), budget))
        edits.push(shiftEdit(edit, from, to));
    }
    [from, to] = [nextFrom + 1, nextTo + 1];
  }
  return edits;
}

/**
 * An edit can give the lines beside it another anchor. This takes such lines out of the edits
 * again, unless they belong to a moved entry, or the rest would begin in one entry and end in another.
 */
function divided(
  edits: readonly DiffEdit[],
  [a, b]: IdentityPair,
  base: Outline,
  side: Outline,
): readonly LineEdit[] {
  const budget = newDiffBudget();
  const removed = new Set(edits.flatMap(({ aStart, aEnd }) => [...a.texts.subarray(aStart, aEnd)]));
  const keysOf = ({ texts, anchors, ids }: LineIdentities): Int32Array =>
    texts.map((text, at) => (removed.has(anchors[at]!) ? ids[at]! : text));
  const [before, after] = [keysOf(a), keysOf(b)];
  const cutsEntries = (edit: DiffEdit): boolean => {
    const { aStart, aEnd, bStart, bEnd } = atBestPlace(edit, base, side, [
      edit.aStart - SLIDE_LINES,
      edit.aEnd + SLIDE_LINES,
    ]);
    return spansEntries(base, aStart, aEnd) !== spansEntries(side, bStart, bEnd);
  };
  return edits.flatMap((edit) => {
    const { aStart, aEnd, bStart, bEnd } = edit;
    const parts = sequenceEdits(
      before.subarray(aStart, aEnd),
      after.subarray(bStart, bEnd),
      budget,
    ).map((part) => shiftEdit(part, aStart, bStart));
    const isCut = sharesLines(edit, base, side) && parts.some(cutsEntries);
    return (isCut ? [edit] : parts).map((part): LineEdit =>
      sharesLines(part, base, side) ? { ...part, isIndivisible: true } : part,
    );
  });
}

/** How far an edit's surroundings are searched for the bounds of its entry. */
const SLIDE_LINES = 64;

function spansEntries(text: Outline, start: number, end: number): boolean {
  return (
    text.costOfCut(text.cheapestCut(start, end)) <
    Math.min(text.costOfCut(start), text.costOfCut(end))
  );
}

function sharesLines(
  { aStart, aEnd, bStart, bEnd }: DiffEdit,
  base: Outline,
  side: Outline,
): boolean {
  const old = new Set(base.lines.slice(aStart, aEnd));
  return side.lines.slice(bStart, bEnd).some((line) => old.has(line) && hasWords(line));
}

/**
 * Lines that begin or end like their neighbours can count as inserted or deleted at several places.
 * Of those between the lines `from` and `to`, this takes the last that cuts through the least structure.
 */
function atBestPlace(
  edit: LineEdit,
  base: Outline,
  side: Outline,
  [from, to]: readonly [number, number],
): LineEdit {
  const { aStart, aEnd, bStart, bEnd } = edit;
  if (aStart < aEnd && bStart < bEnd) return edit;
  const [text, start, end] = aStart === aEnd ? [side, bStart, bEnd] : [base, aStart, aEnd];
  const { lines } = text;
  let [first, last] = [0, 0];
  while (aStart + first > from && lines[start + first - 1] === lines[end + first - 1]) first -= 1;
  while (aEnd + last < to && lines[start + last] === lines[end + last]) last += 1;
  let [best, lowest] = [0, Infinity];
  for (let by = first; by <= last; by += 1) {
    const cost = text.costOfCut(start + by) + text.costOfCut(end + by);
    if (cost <= lowest) [best, lowest] = [by, cost];
  }
  return shiftEdit(edit, best, best);
}
