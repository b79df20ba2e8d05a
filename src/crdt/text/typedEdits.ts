/** Describes an op's runs as edits of the text that they were typed on. */
import { unitsBefore } from '../diff/codepoints.js';
import type { DiffEdit } from '../diff/myers.js';
import type { TextRun } from './op.js';

/**
 * Applies runs to a text. Adds them to `edits` as ranges of the original text. Includes text that
 * was typed again unchanged, because an author can confirm a version in this way.
 */
export function applied(text: string, runs: readonly TextRun[], edits: DiffEdit[]): string {
  let now = text;
  for (const [pos, what] of runs) {
    const start = unitsBefore(now, pos);
    const end = typeof what === 'string' ? start : start + unitsBefore(now.slice(start), what);
    const added = typeof what === 'string' ? what : '';
    edits.splice(0, edits.length, ...withEdit(edits, start, end, added.length));
    now = now.slice(0, start) + added + now.slice(end);
  }
  return now;
}

/** Adds an edit to a list. Its range refers to the text after the earlier edits. */
function withEdit(
  edits: readonly DiffEdit[],
  start: number,
  end: number,
  added: number,
): DiffEdit[] {
  const grown = added - (end - start);
  const before = edits.filter(({ bEnd }) => bEnd < start);
  const behind = edits.filter(({ bStart }) => bStart > end);
  const near = edits.filter(({ bStart, bEnd }) => bEnd >= start && bStart <= end);
  const shiftBefore = before.at(-1);
  const toBase = (place: number, last: DiffEdit | undefined): number =>
    place - (last === undefined ? 0 : last.bEnd - last.aEnd);
  const [first, last] = [near[0], near.at(-1)];
  const joined: DiffEdit = {
    aStart: Math.min(first?.aStart ?? Infinity, toBase(start, shiftBefore)),
    bStart: Math.min(first?.bStart ?? Infinity, start),
    aEnd: Math.max(last?.aEnd ?? 0, toBase(end, last ?? shiftBefore)),
    bEnd: Math.max(last?.bEnd ?? 0, end) + grown,
  };
  const moved = behind.map((edit) => ({
    ...edit,
    bStart: edit.bStart + grown,
    bEnd: edit.bEnd + grown,
  }));
  return [...before, joined, ...moved];
}
