/** Moved lines under the marks 1 to 3: any deleted line that resembles an inserted one. */
import { linesOf } from '../../diff/lines.js';
import type { DiffEdit } from '../../diff/myers.js';
import type { ThreeWay } from '../common/merged.js';
import { applyLineMoves, type EditedLines, type LineMove } from '../lines/applyMoves.js';
import { collapseWhitespace, wordSimilarity } from '../common/units.js';

/**
 * From this similarity on, a deleted line and one inserted elsewhere count as one line that was
 * moved and edited.
 */
const LIKE = 0.55;
/** With more pairs to compare, only unedited moved lines are found. */
const PAIRS_MAX = 4_096;

/**
 * Applies moves to all versions. Each version must end with a line end, and the edits count lines.
 * Returns null if no moved line was changed, as in most merges.
 */
export function applySimilarMoves(
  { base, earlier, later }: ThreeWay<string>,
  ofEarlier: readonly DiffEdit[],
  ofLater: readonly DiffEdit[],
): ThreeWay<string> | null {
  const isContested = ofEarlier.some((edit) => ofLater.some((other) => overlap(edit, other)));
  if (!isContested || Math.max(ofEarlier.length, ofLater.length) < 2) return null;
  const lines = [...linesOf(base)];
  const one = { lines: [...linesOf(earlier)], edits: ofEarlier };
  const other = { lines: [...linesOf(later)], edits: ofLater };
  const [movesOfOne, movesOfOther] = [movesOf(lines, one, other), movesOf(lines, other, one)];
  return applyLineMoves(lines, [one, movesOfOne], [other, movesOfOther]);
}

function overlap(one: DiffEdit, other: DiffEdit): boolean {
  return one.aStart < other.aEnd && other.aStart < one.aEnd;
}

/**
 * The moves of one side, in its order. Empty if the other side changed, moved or deleted none of the
 * moved lines.
 */
function movesOf(
  base: readonly string[],
  mover: EditedLines,
  other: EditedLines,
): readonly LineMove[] {
  if (mover.edits.length < 2) return [];
  const gone = mover.edits.flatMap((edit) => candidates(edit, edit.aStart, edit.aEnd, base));
  const contested = new Set(gone.filter(({ line }) => isChanged(line, other)));
  if (contested.size === 0) return [];
  const come = mover.edits.flatMap((edit) => candidates(edit, edit.bStart, edit.bEnd, mover.lines));
  const pairs = new Map(equalPairs(gone, come));
  const found = new Set(pairs.values());
  const left = [
    gone.filter((from) => !pairs.has(from)),
    come.filter((to) => !found.has(to)),
  ] as const;
  for (const [from, to] of similarPairs(...left)) {
    if (!contested.has(from) || pairs.has(from) || found.has(to)) continue;
    pairs.set(from, to);
    found.add(to);
  }
  if (![...contested].some((from) => pairs.has(from))) return [];
  return [...pairs]
    .map(([from, to]) => ({ line: from.line, to: to.line }))
    .sort((a, b) => a.to - b.to);
}

interface Candidate {
  readonly line: number;
  readonly edit: DiffEdit;
  readonly text: string;
}

function candidates(
  edit: DiffEdit,
  start: number,
  end: number,
  lines: readonly string[],
): readonly Candidate[] {
  return lines
    .slice(start, end)
    .map((text, at): Candidate => ({ line: start + at, edit, text }))
    .filter(({ text }) => isDistinctive(text));
}

function isChanged(line: number, { edits }: EditedLines): boolean {
  return edits.some(({ aStart, aEnd }) => aStart <= line && line < aEnd);
}

type Pair = readonly [from: Candidate, to: Candidate];

/** Lines that were moved without an edit. */
function* equalPairs(gone: readonly Candidate[], come: readonly Candidate[]): Iterable<Pair> {
  const byKey = new Map(come.map((to) => [collapseWhitespace(to.text), to]));
  for (const from of gone) {
    const key = collapseWhitespace(from.text);
    const to = byKey.get(key);
    if (to === undefined || to.edit === from.edit) continue;
    byKey.delete(key);
    yield [from, to];
  }
}

/** Lines that were moved and edited, the most similar first. Lines edited in place aren't moved. */
function similarPairs(gone: readonly Candidate[], come: readonly Candidate[]): readonly Pair[] {
  if (gone.length * come.length > PAIRS_MAX) return [];
  const pairs = gone
    .flatMap((from) => come.map((to) => ({ from, to, like: wordSimilarity(from.text, to.text) })))
    .filter(({ like }) => like >= LIKE);
  const inPlace = pairs.filter(({ from, to }) => from.edit === to.edit);
  const edited = new Set(inPlace.flatMap(({ from, to }) => [from, to]));
  return pairs
    .filter(({ from, to }) => !edited.has(from) && !edited.has(to))
    .sort((a, b) => b.like - a.like)
    .map(({ from, to }) => [from, to]);
}

/** Checks that a line has enough letters to be distinguishable. */
function isDistinctive(line: string): boolean {
  return (line.match(/[\p{L}\p{N}]/gu) ?? []).length >= 4;
}
