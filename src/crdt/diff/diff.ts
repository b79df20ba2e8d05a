/**
 * Text diffs. Compares lines first, then code points within changed lines, and then widens edits to
 * whole graphemes. The time is limited: beyond the limit a hunk is replaced as a whole. Also
 * creates the hunks of unified diffs, and measures how similar two texts are.
 */
import { Counts } from '../../core/counts.js';
import { countCodePoints, toCodePoints } from './codepoints.js';
import { widenToClusters } from './graphemes.js';
import {
  diffByLine,
  lineStarts,
  linesOf,
  quickSequenceEdits,
  withFinalNewline,
  type LineDiff,
} from './lines.js';
import {
  editScript,
  newDiffBudget,
  shiftEdit,
  slideEditsToEnd,
  type DiffEdit,
  type CanSlideEdit,
} from './myers.js';
import type { TextRun } from '../../core/model/op.js';

const DIFF_CONTEXT_LINES = 3;

/**
 * Runs that turn `before` into `after`, in ascending order. No run splits a grapheme of either
 * text.
 */
export function diffToTextRuns(before: string, after: string): TextRun[] {
  if (before === '' && after !== '') return [[0, after]];
  return toRuns(before, after, editsBetween(before, after));
}

/** The same edits as ranges of code units in both texts. */
export function editsBetween(before: string, after: string): readonly DiffEdit[] {
  return before === after ? [] : widenToClusters(before, after, unitEdits(before, after));
}

/**
 * A hunk of a unified diff. Line numbers start at 1. If a side is empty, its start is the line
 * before.
 */
export interface Hunk {
  readonly oldStart: number;
  readonly oldLines: number;
  readonly newStart: number;
  readonly newLines: number;
  /** Without line ends: `+…`, `-…`, ` …`, `\ No newline at end of file`. */
  readonly lines: readonly string[];
}

export interface HunkOptions {
  /** The number of unchanged lines around each change. */
  readonly context?: number | undefined;
  /** Lines that differ only in this white space count as equal. */
  readonly ignoredSpace?: keyof typeof WITHOUT_SPACE | undefined;
}

const WITHOUT_SPACE = {
  all: (line: string) => line.replace(/\s+/g, ''),
  amount: (line: string) => line.trimEnd().replace(/\s+/g, ' '),
  trailing: (line: string) => line.trimEnd(),
};

export function unifiedDiffHunks(
  before: string,
  after: string,
  { context = DIFF_CONTEXT_LINES, ignoredSpace }: HunkOptions = {},
): Hunk[] {
  const diff =
    ignoredSpace === undefined
      ? diffForReader(before, after)
      : diffByChangedLine(before, after, WITHOUT_SPACE[ignoredSpace]);
  const groups: DiffEdit[][] = [];
  for (const edit of diff.edits) {
    const group = groups.at(-1);
    const isNear = group && edit.aStart - group.at(-1)!.aEnd <= 2 * context;
    if (isNear === true) group.push(edit);
    else groups.push([edit]);
  }
  return groups.map((edits) => hunkOf(before, after, diff, edits, context));
}

function diffForReader(a: string, b: string): LineDiff {
  return diffByLine(a, b, newDiffBudget(), quickSequenceEdits);
}

/** Compares what `change` makes of each line. */
function diffByChangedLine(a: string, b: string, change: (line: string) => string): LineDiff {
  const changed = (text: string): string =>
    Array.from(linesOf(text), (line) => `${change(line)}\n`).join('');
  const { edits } = diffForReader(changed(a), changed(b));
  return { edits, aStarts: lineStarts(a), bStarts: lineStarts(b) };
}

/** Such as `@@ -3,2 +3 @@`. */
export function hunkHeader({ oldStart, oldLines, newStart, newLines }: Hunk): string {
  const range = (start: number, count: number): string =>
    count === 1 ? String(start) : `${start},${count}`;
  return `@@ -${range(oldStart, oldLines)} +${range(newStart, newLines)} @@`;
}

/** Builds a hunk from neighbouring edits and the lines around them. */
function hunkOf(
  before: string,
  after: string,
  { aStarts, bStarts }: LineDiff,
  edits: readonly DiffEdit[],
  context: number,
): Hunk {
  const [first, last] = [edits[0]!, edits.at(-1)!];
  const lead = Math.min(context, first.aStart);
  const trail = Math.min(context, aStarts.length - 1 - last.aEnd);
  const lines: string[] = [];
  const add = (mark: string, text: string, starts: Int32Array, from: number, to: number): void => {
    for (let line = from; line < to; line++) {
      const end = starts[line + 1]!;
      if (text[end - 1] === '\n') lines.push(mark + text.slice(starts[line], end - 1));
      else lines.push(mark + text.slice(starts[line], end), '\\ No newline at end of file');
    }
  };
  let at = first.aStart - lead;
  for (const { aStart, aEnd, bStart, bEnd } of edits) {
    add(' ', before, aStarts, at, aStart);
    add('-', before, aStarts, aStart, aEnd);
    add('+', after, bStarts, bStart, bEnd);
    at = aEnd;
  }
  add(' ', before, aStarts, at, at + trail);
  const oldLines = last.aEnd + trail - (first.aStart - lead);
  const newLines = last.bEnd + trail - (first.bStart - lead);
  return {
    oldStart: first.aStart - lead + (oldLines > 0 ? 1 : 0),
    oldLines,
    newStart: first.bStart - lead + (newLines > 0 ? 1 : 0),
    newLines,
    lines,
  };
}

/** The total bytes of each distinct line. */
export function bytesPerDistinctLine(text: string): Counts {
  const bytes = new Counts();
  for (const line of linesOf(text)) bytes.add(line, Buffer.byteLength(line));
  return bytes;
}

/** The bytes of common lines as a share of the larger text, from 0 to 1. */
export function lineSimilarity(a: string, b: string): number {
  const larger = Math.max(Buffer.byteLength(a), Buffer.byteLength(b));
  return larger === 0 ? 1 : sharedBytes(a, b) / larger;
}

/**
 * The share of a text's lines, in bytes, that another text still contains, from 0 to 1. Appending
 * never reduces it, even if the last line had no line end.
 */
export function fractionOfLinesKept(before: string, after: string): number {
  const [was, is] = [withFinalNewline(before), withFinalNewline(after)];
  return was === '' ? 0 : sharedBytes(was, is) / Buffer.byteLength(was);
}

/** Counts lines only between the equal start and the equal end, which are most of a small edit. */
function sharedBytes(a: string, b: string): number {
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && a.charCodeAt(start) === b.charCodeAt(start)) start++;
  start = start === 0 ? 0 : a.lastIndexOf('\n', start - 1) + 1;
  while (
    end < most - start &&
    a.charCodeAt(a.length - 1 - end) === b.charCodeAt(b.length - 1 - end)
  )
    end++;
  const lineEnd = a.indexOf('\n', a.length - end);
  end = lineEnd < 0 ? 0 : a.length - lineEnd - 1;
  const [inA, inB] = [a.slice(start, a.length - end), b.slice(start, b.length - end)];
  const between = bytesPerDistinctLine(inA).sharedWith(bytesPerDistinctLine(inB));
  return Buffer.byteLength(a) - Buffer.byteLength(inA) + between;
}

/** The edits within the hunks of a line diff, as ranges of code units. */
export function unitEdits(
  before: string,
  after: string,
  effort = newDiffBudget(),
  { edits, aStarts, bStarts }: LineDiff = diffByLine(before, after, effort),
): DiffEdit[] {
  /** Works on code points, because two halves of surrogate pairs have nothing in common. */
  const within = (hunk: DiffEdit) => {
    const a = toCodePoints(before.slice(aStarts[hunk.aStart], aStarts[hunk.aEnd]));
    const b = toCodePoints(after.slice(bStarts[hunk.bStart], bStarts[hunk.bEnd]));
    const { edits, isShortest } = editScript(a, b, effort);
    const toUnits = unitsFrom(a, b, aStarts[hunk.aStart]!, bStarts[hunk.bStart]!);
    const slid = slideEditsToEnd(edits, keepInLine(a), keepInLine(b), a.length);
    const whole = slid.map((edit, at) => slideToWordBoundary(edit, slid[at - 1]?.aEnd ?? -1, a, b));
    return { isShortest, edits: joinNearbyEdits(whole, a).map(toUnits) };
  };
  return edits.flatMap((hunk) => {
    const script = within(hunk);
    const pairs = script.isShortest ? [] : linePairs(hunk);
    return pairs.length > 0 ? pairs.flatMap((pair) => within(pair).edits) : script.edits;
  });
}

/**
 * Pairs the lines of a hunk if both sides have the same number, because all of them may have been
 * indented.
 */
function linePairs({ aStart, aEnd, bStart, bEnd }: DiffEdit): DiffEdit[] {
  const count = aEnd - aStart;
  if (count === 1 || count !== bEnd - bStart) return [];
  return Array.from({ length: count }, (_, line) =>
    shiftEdit({ aStart: 0, aEnd: 1, bStart: 0, bEnd: 1 }, aStart + line, bStart + line),
  );
}

/**
 * Returns a function that converts edits from code points to code units. Call it in ascending
 * order.
 */
function unitsFrom(a: Uint32Array, b: Uint32Array, aStart: number, bStart: number) {
  const aUnits = unitCounter(a, aStart);
  const bUnits = unitCounter(b, bStart);
  return (edit: DiffEdit): DiffEdit => ({
    aStart: aUnits(edit.aStart),
    aEnd: aUnits(edit.aEnd),
    bStart: bUnits(edit.bStart),
    bEnd: bUnits(edit.bEnd),
  });
}

/** Counts the code units before a code point, plus `start`. Call it in ascending order. */
function unitCounter(points: Uint32Array, start: number): (upTo: number) => number {
  let at = 0;
  let units = start;
  return (upTo) => {
    for (; at < upTo; at += 1) units += points[at]! > 0xffff ? 2 : 1;
    return units;
  };
}

/**
 * Joins two edits if the unchanged text between them is no longer than either. Such text is usually
 * a few letters that two words happen to share, and would mix with a concurrent edit. Edits with a
 * whole unchanged line between them are never joined: deleting and inserting a line again on two
 * devices would duplicate it.
 */
function joinNearbyEdits(edits: readonly DiffEdit[], a: Uint32Array): DiffEdit[] {
  const joined: DiffEdit[] = [];
  for (let edit of edits) {
    for (let last = joined.at(-1); last !== undefined; last = joined.at(-1)) {
      if (edit.aStart - last.aEnd > Math.min(sizeOf(last), sizeOf(edit))) break;
      if (holdsLine(a, last.aEnd, edit.aStart)) break;
      edit = { ...edit, aStart: last.aStart, bStart: last.bStart };
      joined.pop();
    }
    joined.push(edit);
  }
  return joined;
}

function sizeOf({ aStart, aEnd, bStart, bEnd }: DiffEdit): number {
  return Math.max(aEnd - aStart, bEnd - bStart);
}

const NEWLINE = 10;

/** Prevents edits from moving to another line. */
function keepInLine(points: Uint32Array): CanSlideEdit {
  return (one, other) =>
    points[one] === points[other] && !points.subarray(one, other + 1).includes(NEWLINE);
}

/**
 * Moves a pure insertion or deletion to a word boundary where this gives the same text. In "one two
 * two three" it deletes "two " and not "wo t". A concurrent change of the next word would otherwise
 * leave fragments.
 */
function slideToWordBoundary(
  edit: DiffEdit,
  previousEnd: number,
  a: Uint32Array,
  b: Uint32Array,
): DiffEdit {
  const { aStart, aEnd, bStart, bEnd } = edit;
  if (aStart < aEnd && bStart < bEnd) return edit;
  const [points, start, end] = aStart === aEnd ? [b, bStart, bEnd] : [a, aStart, aEnd];
  for (let back = 0; aStart - back > previousEnd; back += 1) {
    if (isBetweenWords(points, start - back)) return shiftEdit(edit, -back, -back);
    if (points[start - back - 1] !== points[end - back - 1]) break;
  }
  return edit;
}

function isBetweenWords(points: Uint32Array, at: number): boolean {
  return at === 0 || isSpace(points[at - 1]) !== isSpace(points[at]);
}

function isSpace(point: number | undefined): boolean {
  return point === 32 || point === 9 || point === NEWLINE;
}

/** Checks whether `[from, to)` contains a whole line that isn't empty. */
function holdsLine(points: Uint32Array, from: number, to: number): boolean {
  let start = from === 0 || points[from - 1] === NEWLINE ? from : Infinity;
  for (let at = from; at <= to; at += 1) {
    if (at < points.length && points[at] !== NEWLINE) continue;
    if (at > start) return true;
    start = at + 1;
  }
  return false;
}

/**
 * Converts edits to runs. Runs apply in sequence, so each position refers to the text after the
 * previous runs.
 */
export function toRuns(before: string, after: string, edits: readonly DiffEdit[]): TextRun[] {
  const runs: TextRun[] = [];
  let pos = 0;
  let bAt = 0;
  for (const { aStart, aEnd, bStart, bEnd } of edits) {
    pos += countCodePoints(after.slice(bAt, bStart));
    const added = after.slice(bStart, bEnd);
    if (aEnd > aStart) runs.push([pos, countCodePoints(before.slice(aStart, aEnd))]);
    if (added !== '') runs.push([pos, added]);
    pos += countCodePoints(added);
    bAt = bEnd;
  }
  return runs;
}
