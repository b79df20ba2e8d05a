/** Describes an op's runs as edits of the text that they were typed on. */
import { countCodePoints, unitsBefore } from '../diff/codepoints.js';
import { shiftEdit, type DiffEdit } from '../diff/myers.js';
import type { TextRun } from './op.js';

/**
 * Applies runs to a text. Adds them to `edits` as ranges of the original text. Includes text that
 * was typed again unchanged, because an author can confirm a version in this way.
 */
export function applied(text: string, runs: readonly TextRun[], edits: DiffEdit[]): string {
  // Runs usually ascend, so each is searched for from the end of the one before.
  let [passed, points, rest] = ['', 0, text];
  for (const [pos, what] of runs) {
    if (pos < points) [passed, points, rest] = ['', 0, passed + rest];
    const skipped = unitsBefore(rest, pos - points);
    const [added, removed] =
      typeof what === 'string' ? [what, 0] : ['', unitsBefore(rest.slice(skipped), what)];
    const start = passed.length + skipped;
    addEdit(edits, start, start + removed, added.length);
    const piece = rest.slice(0, skipped) + added;
    passed += piece;
    points += countCodePoints(piece);
    rest = rest.slice(skipped + removed);
  }
  return passed + rest;
}

/** Adds an edit to a list. Its range refers to the text after the earlier edits. */
function addEdit(edits: DiffEdit[], start: number, end: number, added: number): void {
  const grown = added - (end - start);
  const later = edits.splice(edits.findLastIndex(({ bEnd }) => bEnd < start) + 1);
  const near = later.filter(({ bStart }) => bStart <= end);
  const shiftBefore = edits.at(-1);
  const toBase = (place: number, last: DiffEdit | undefined): number =>
    place - (last === undefined ? 0 : last.bEnd - last.aEnd);
  const [first, last] = [near[0], near.at(-1)];
  edits.push({
    aStart: Math.min(first?.aStart ?? Infinity, toBase(start, shiftBefore)),
    bStart: Math.min(first?.bStart ?? Infinity, start),
    aEnd: Math.max(last?.aEnd ?? 0, toBase(end, last ?? shiftBefore)),
    bEnd: Math.max(last?.bEnd ?? 0, end) + grown,
  });
  for (const edit of later.slice(near.length)) edits.push(shiftEdit(edit, 0, grown));
}
