/**
 * Line diffs. Myers' algorithm handles small differences. Larger ones are split at lines that occur
 * once in both texts (patience diff, Bram Cohen). Parts that are still too different are replaced.
 * A line includes its `\n`.
 */
import { lowerBound, internKey } from '../../core/collections.js';
import { DIFF_LINES_MAX, OLDER_DIFF_LINES_MAX } from '../../core/limits.js';
import { MERGE_RULES } from '../../core/model/op.js';
import {
  editScript,
  newDiffBudget,
  shiftEdit,
  slideEditsToEnd,
  type DiffEdit,
  type CanSlideEdit,
} from './myers.js';

/** The result of a line diff. */
export interface LineDiff {
  readonly edits: readonly DiffEdit[];
  /** The start of each line, followed by the end of the text. */
  readonly aStarts: Int32Array;
  readonly bStarts: Int32Array;
}

let linesMax = DIFF_LINES_MAX;

/**
 * Runs `work` with the limit on lines that these `MERGE_RULES` have. Dozens of steps of a merge compare
 * lines, and each must give up where it did for the author of stored history.
 */
export function diffingByRules<T>(rules: number, work: () => T): T {
  const before = linesMax;
  linesMax = rules < MERGE_RULES.long ? OLDER_DIFF_LINES_MAX : DIFF_LINES_MAX;
  try {
    return work();
  } finally {
    linesMax = before;
  }
}

/**
 * Edits in ascending order. If more than `DIFF_LINES_MAX` lines remain between the common prefix
 * and suffix, one edit replaces them all.
 */
export function diffByLine(
  a: string,
  b: string,
  effort = newDiffBudget(),
  search = sequenceEdits,
): LineDiff {
  const aStarts = lineStarts(a);
  const bStarts = lineStarts(b);
  const { aStart, aEnd, bStart, bEnd } = commonEnds(a, b, aStarts, bStarts);
  const aCount = aEnd - aStart;
  const bCount = bEnd - bStart;
  if (aCount === 0 && bCount === 0) return { edits: [], aStarts, bStarts };
  const isPlain = aCount === 0 || bCount === 0 || Math.max(aCount, bCount) > linesMax;
  if (isPlain) return { edits: [{ aStart, aEnd, bStart, bEnd }], aStarts, bStarts };
  const idOf = new Map<string, number>();
  const aIds = numberLines(a, aStarts.subarray(aStart, aEnd + 1), idOf);
  const bIds = numberLines(b, bStarts.subarray(bStart, bEnd + 1), idOf);
  const found = search(aIds, bIds, effort).map((edit) => shiftEdit(edit, aStart, bStart));
  const edits = slideEditsToEnd(
    found,
    equalLines(a, aStarts),
    equalLines(b, bStarts),
    aStarts.length - 1,
  );
  return { edits, aStarts, bStarts };
}

function equalLines(text: string, starts: Int32Array): CanSlideEdit {
  const line = (at: number): string => text.slice(starts[at], starts[at + 1]);
  return (one, other) => line(one) === line(other);
}

export function sequenceEdits(
  a: Int32Array,
  b: Int32Array,
  effort = newDiffBudget(),
): readonly DiffEdit[] {
  const script = editScript(a, b, effort);
  if (script.isShortest) return script.edits;
  const edits: DiffEdit[] = [];
  let aFrom = 0;
  let bFrom = 0;
  for (const [aTo, bTo] of [...uniqueAnchors(a, b), [a.length, b.length] as const]) {
    const gap = editScript(a.subarray(aFrom, aTo), b.subarray(bFrom, bTo), effort);
    for (const edit of gap.edits) edits.push(shiftEdit(edit, aFrom, bFrom));
    aFrom = aTo + 1;
    bFrom = bTo + 1;
  }
  return edits;
}

/** Enough for a shortest diff of about 60 changed lines. */
const QUICK_STEPS_MIN = 2_000;

/**
 * Like `sequenceEdits`. If many elements differ, it first leaves out those that only one side has,
 * since they can't match. It may then choose another of the shortest diffs, so merges must not use it.
 */
export function quickSequenceEdits(
  a: Int32Array,
  b: Int32Array,
  effort = newDiffBudget(),
): readonly DiffEdit[] {
  const script = editScript(a, b, { stepsLeft: QUICK_STEPS_MIN + a.length + b.length });
  if (script.isShortest) return script.edits;
  const [inA, inB] = [positionsOfSharedIds(a, b), positionsOfSharedIds(b, a)];
  const shared = sequenceEdits(
    inA.map((at) => a[at]!),
    inB.map((at) => b[at]!),
    effort,
  );
  const edits: DiffEdit[] = [];
  let [aStart, bStart, x, y] = [0, 0, 0, 0];
  const match = (aEnd: number, bEnd: number): void => {
    if (aStart < aEnd || bStart < bEnd) edits.push({ aStart, aEnd, bStart, bEnd });
    [aStart, bStart] = [aEnd + 1, bEnd + 1];
  };
  for (const edit of shared) {
    while (x < edit.aStart) match(inA[x++]!, inB[y++]!);
    [x, y] = [edit.aEnd, edit.bEnd];
  }
  while (x < inA.length) match(inA[x++]!, inB[y++]!);
  match(a.length, b.length);
  return edits;
}

function positionsOfSharedIds(ids: Int32Array, others: Int32Array): Int32Array {
  const shared = new Set(others);
  return ids.map((id, at) => (shared.has(id) ? at : -1)).filter((at) => at >= 0);
}

/** Splits a text into lines. The last one may lack its `\n`. */
export function* linesOf(text: string): Generator<string> {
  for (let start = 0; start < text.length;) {
    const newline = text.indexOf('\n', start);
    const end = newline === -1 ? text.length : newline + 1;
    yield text.slice(start, end);
    start = end;
  }
}

/** The text with a line end after its last line. */
export function withFinalNewline(text: string): string {
  return text === '' || text.endsWith('\n') ? text : `${text}\n`;
}

export function lineStarts(text: string): Int32Array {
  const starts: number[] = [0];
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) starts.push(at + 1);
  if (starts.at(-1) !== text.length) starts.push(text.length);
  return new Int32Array(starts);
}

/** The lines between the common beginning and the common end. */
function commonEnds(a: string, b: string, aStarts: Int32Array, bStarts: Int32Array): DiffEdit {
  const max = Math.min(a.length, b.length);
  const prefix = equalLength(max, (from, to) => a.slice(from, to) === b.slice(from, to));
  const suffix = equalLength(
    max,
    (from, to) =>
      a.slice(a.length - to, a.length - from) === b.slice(b.length - to, b.length - from),
  );
  const [aCount, bCount] = [aStarts.length - 1, bStarts.length - 1];
  const fewer = Math.min(aCount, bCount);
  const start = lowerBound(
    fewer,
    (line) => aStarts[line + 1]! <= prefix && aStarts[line + 1] === bStarts[line + 1],
  );
  const last = lowerBound(fewer - start, (back) => {
    const length = a.length - aStarts[aCount - 1 - back]!;
    return length <= suffix && length === b.length - bStarts[bCount - 1 - back]!;
  });
  return { aStart: start, aEnd: aCount - last, bStart: start, bEnd: bCount - last };
}

/** Bisects, because the engine compares two strings many times faster than a loop over their units. */
export function equalLength(max: number, isEqual: (from: number, to: number) => boolean): number {
  let [low, high] = [0, max];
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (isEqual(low, middle)) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Numbers the lines, with equal numbers for equal lines. */
function numberLines(text: string, starts: Int32Array, idOf: Map<string, number>): Int32Array {
  const ids = new Int32Array(starts.length - 1);
  for (let line = 0; line < ids.length; line++)
    ids[line] = internKey(text.slice(starts[line], starts[line + 1]), idOf);
  return ids;
}

/** Pairs of equal lines that occur once in each text: the longest series that ascends in both. */
export function uniqueAnchors(a: Int32Array, b: Int32Array): (readonly [number, number])[] {
  const inB = positionsOfUniqueIds(b);
  const pairs: (readonly [number, number])[] = [];
  for (const [id, at] of positionsOfUniqueIds(a)) {
    const other = inB.get(id);
    if (other !== undefined) pairs.push([at, other]);
  }
  // Patience sorting: `tops` holds the last pair of the best series of each length.
  const tops: number[] = [];
  const previous = new Int32Array(pairs.length);
  pairs.forEach(([, place], pair) => {
    const low = lowerBound(tops.length, (at) => pairs[tops[at]!]![1] < place);
    previous[pair] = low === 0 ? -1 : tops[low - 1]!;
    tops[low] = pair;
  });
  const series: (readonly [number, number])[] = [];
  for (let pair = tops.at(-1) ?? -1; pair !== -1; pair = previous[pair]!) series.push(pairs[pair]!);
  return series.reverse();
}

/**
 * Positions of the ids that occur once, in ascending order. If `isCounted` is given, only these
 * positions count.
 */
export function positionsOfUniqueIds(
  ids: Int32Array,
  isCounted?: (at: number) => boolean,
): ReadonlyMap<number, number> {
  const places = new Map<number, number>();
  const repeated = new Set<number>();
  ids.forEach((id, at) => {
    if (isCounted?.(at) === false) return;
    if (places.has(id)) repeated.add(id);
    else places.set(id, at);
  });
  for (const id of repeated) places.delete(id);
  return places;
}
