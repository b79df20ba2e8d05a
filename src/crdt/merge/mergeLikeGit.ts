/**
 * Merges by lines for `merge: lines`. A result without conflicts is that of `git merge-file`.
 *
 * Among equal lines, several diffs are equally short, and Git may choose another one than we do. So
 * a line counts as unchanged only if the diffs from all four corners agree on it.
 */
import { internKey } from '../../core/collections.js';
import { linesOf, sequenceEdits } from '../diff/lines.js';
import { keptPositions, slideEditsToEnd, type DiffEdit } from '../diff/myers.js';
import type { ConflictWidth } from './cautious/conflictingRegions.js';
import {
  asConflict,
  mapVersions,
  shiftClashes,
  trivialMerge,
  type Clash,
  type TextMergeResult,
  type ThreeWay,
} from './common/merged.js';
import { joinEditsAcross, regionsOf } from './common/regions.js';

export function mergeLikeGit(
  texts: ThreeWay<string>,
  width: ConflictWidth = 'wide',
): TextMergeResult {
  return mergeByEdits(texts, widestEdits, (place) => {
    const narrow = width === 'narrow' ? mergeByEdits(place, possibleEdits, asConflict) : null;
    return narrow !== null && narrow.clashes.length > 0 ? narrow : asConflict(place);
  });
}

function mergeByEdits(
  texts: ThreeWay<string>,
  editsOf: (a: Int32Array, b: Int32Array) => readonly DiffEdit[],
  mergeContested: (place: ThreeWay<string>) => TextMergeResult,
): TextMergeResult {
  const lines = mapVersions(texts, (text) => [...linesOf(text)]);
  const numbers = new Map<string, number>();
  const ids = mapVersions(lines, (all) => Int32Array.from(all, (line) => internKey(line, numbers)));
  const regions = regionsOf(editsOf(ids.base, ids.earlier), editsOf(ids.base, ids.later));
  const clashes: Clash[] = [];
  let [text, done] = ['', 0];
  for (const region of regions) {
    const versions = mapVersions(lines, (all, name) => all.slice(...region[name]).join(''));
    text += lines.base.slice(done, region.base[0]).join('');
    [, done] = region.base;
    const merged = trivialMerge(versions) ?? mergeContested(versions);
    for (const clash of shiftClashes(merged.clashes, text.length)) clashes.push(clash);
    text += merged.text;
  }
  return { text: text + lines.base.slice(done).join(''), clashes };
}

/** Git doesn't match frequent lines, such as blank ones, in the middle of a change. */
function widestEdits(a: Int32Array, b: Int32Array): readonly DiffEdit[] {
  const [repeatedInA, repeatedInB] = [repeatedIn(a), repeatedIn(b)];
  return joinEditsAcross(possibleEdits(a, b), (from, to) =>
    a.subarray(from, to).every((id) => repeatedInA.has(id) || repeatedInB.has(id)),
  );
}

/** Edits that cover each line which some shortest diff changes. */
function possibleEdits(a: Int32Array, b: Int32Array): readonly DiffEdit[] {
  const views = [partnersOf(a, b), inverse(partnersOf(b, a), a.length)];
  const [backA, backB] = [a.toReversed(), b.toReversed()];
  for (const back of [partnersOf(backA, backB), inverse(partnersOf(backB, backA), a.length)])
    views.push(back.toReversed().map((at) => (at < 0 ? at : b.length - 1 - at)));
  const edits: DiffEdit[] = [];
  let [aStart, bStart] = [0, 0];
  for (let aEnd = 0; aEnd <= a.length; aEnd += 1) {
    const bEnd = views[0]![aEnd] ?? b.length;
    if (aEnd < a.length && (bEnd < 0 || views.some((view) => view[aEnd] !== bEnd))) continue;
    if (aEnd > aStart || bEnd > bStart) edits.push({ aStart, aEnd, bStart, bEnd });
    [aStart, bStart] = [aEnd + 1, bEnd + 1];
  }
  return edits;
}

/** For each line of `a`, its position in `b`, or -1. */
function partnersOf(a: Int32Array, b: Int32Array): Int32Array {
  const equalIn = (ids: Int32Array) => (one: number, other: number) => ids[one] === ids[other];
  const edits = slideEditsToEnd(sequenceEdits(a, b), equalIn(a), equalIn(b), a.length);
  return keptPositions(edits, a.length);
}

function inverse(partners: Int32Array, length: number): Int32Array {
  const result = new Int32Array(length).fill(-1);
  for (const [at, partner] of partners.entries()) if (partner >= 0) result[partner] = at;
  return result;
}

function repeatedIn(ids: Int32Array): ReadonlySet<number> {
  const [seen, repeated] = [new Set<number>(), new Set<number>()];
  for (const id of ids) (seen.has(id) ? repeated : seen).add(id);
  return repeated;
}
