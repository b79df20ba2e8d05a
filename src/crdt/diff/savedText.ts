/**
 * The diff of a commit. After a formatter has changed most lines, a shortest diff takes quadratic
 * time. But a formatter keeps the wording, which is the letters and digits in their order. So this
 * matches lines by their wording, and takes the spaces and punctuation in between as the edits.
 *
 * Merges must not use it, because all versions of the program must compute the same merge.
 */
import type { TextRun } from '../../core/model/op.js';
import { diffToTextRuns, toRuns, unitEdits } from './diff.js';
import { widenToClusters } from './graphemes.js';
import { diffByLine, lineStarts, quickSequenceEdits } from './lines.js';
import { newDiffBudget, shiftEdit, withoutCommonEnds, type DiffEdit } from './myers.js';

/** Enough for a shortest diff of about 60 changed lines, and of 140 changed characters in one place. */
const [LINE_STEPS_MIN, UNIT_STEPS_MIN] = [2_000, 10_000];
/** Few texts have shorter lines on average, and a line diff takes a step for each equal line. */
const SHORT_LINE_UNITS = 8;
const [FNV_BASIS, FNV_PRIME] = [0x811c9dc5, 0x01000193];
const [SPACE, LAST_ASCII] = [0x20, 0x7f];

/** Like `diffToTextRuns`, and with the same runs if those are found quickly. */
export function savedTextRuns(before: string, after: string): TextRun[] {
  if (before === '' || before === after) return diffToTextRuns(before, after);
  const edits = quickShortestEdits(before, after) ?? editsByWording(before, after);
  return toRuns(before, after, widenToClusters(before, after, edits));
}

/**
 * One edit for each group of changed lines, without a search inside it. This is much faster, but a
 * concurrent edit of such a line would merge badly.
 */
export function changedLineRuns(before: string, after: string): TextRun[] {
  const { edits, aStarts, bStarts } = diffByLine(before, after, undefined, quickSequenceEdits);
  const trimmed = edits.map(({ aStart, aEnd, bStart, bEnd }) => {
    const [a, b] = [aStarts[aStart]!, bStarts[bStart]!];
    const edit = withoutCommonEnds(before.slice(a, aStarts[aEnd]), after.slice(b, bStarts[bEnd]));
    return shiftEdit(edit, a, b);
  });
  return toRuns(before, after, widenToClusters(before, after, trimmed));
}

/** Whether two texts differ only in white space and ASCII punctuation. */
export function haveSameWording(before: string, after: string): boolean {
  const whole = { aStart: 0, aEnd: before.length, bStart: 0, bEnd: after.length };
  return layoutEdits(before, after, whole) !== null;
}

function quickShortestEdits(before: string, after: string): DiffEdit[] | null {
  const effort = { stepsLeft: LINE_STEPS_MIN + after.length / SHORT_LINE_UNITS };
  const lines = diffByLine(before, after, effort);
  if (effort.stepsLeft <= 0) return null;
  effort.stepsLeft = UNIT_STEPS_MIN + after.length;
  const edits = unitEdits(before, after, effort, lines);
  return effort.stepsLeft > 0 ? edits : null;
}

function editsByWording(before: string, after: string): DiffEdit[] {
  const [aStarts, bStarts] = [lineStarts(before), lineStarts(after)];
  const effort = newDiffBudget();
  const edits: DiffEdit[] = [];
  const compare = (lines: DiffEdit): void => {
    const [aStart, aEnd] = [aStarts[lines.aStart]!, aStarts[lines.aEnd]!];
    const [bStart, bEnd] = [bStarts[lines.bStart]!, bStarts[lines.bEnd]!];
    const found =
      layoutEdits(before, after, { aStart, aEnd, bStart, bEnd }) ??
      unitEdits(before, after, effort, { edits: [lines], aStarts, bStarts });
    for (const edit of found) edits.push(edit);
  };
  let [a, b] = [0, 0];
  const comparePairsUpTo = (end: number): void => {
    for (; a < end; a++, b++) compare({ aStart: a, aEnd: a + 1, bStart: b, bEnd: b + 1 });
  };
  for (const hunk of quickSequenceEdits(lineKeys(before, aStarts), lineKeys(after, bStarts))) {
    comparePairsUpTo(hunk.aStart);
    compare(hunk);
    [a, b] = [hunk.aEnd, hunk.bEnd];
  }
  comparePairsUpTo(aStarts.length - 1);
  return edits;
}

/** Hashes each line's wording, or its punctuation if it has none. A collision only misaligns a line. */
function lineKeys(text: string, starts: Int32Array): Int32Array {
  return starts.subarray(1).map((end, line) => {
    let [wording, marks] = [FNV_BASIS, FNV_BASIS];
    for (let at = starts[line]!; at < end; at++) {
      const unit = text.charCodeAt(at);
      if (isWording(unit)) wording = Math.imul(wording ^ unit, FNV_PRIME);
      else if (unit > SPACE) marks = Math.imul(marks ^ unit, FNV_PRIME);
    }
    return wording === FNV_BASIS ? marks : wording;
  });
}

/** The edits between two ranges of code units with the same wording. Null if it differs. */
function layoutEdits(before: string, after: string, range: DiffEdit): DiffEdit[] | null {
  const edits: DiffEdit[] = [];
  const { aEnd, bEnd } = range;
  for (let { aStart: a, bStart: b } = range; ;) {
    while (a < aEnd && b < bEnd && before.charCodeAt(a) === after.charCodeAt(b)) {
      a++;
      b++;
    }
    const [aStart, bStart] = [a, b];
    while (a < aEnd && !isWording(before.charCodeAt(a))) a++;
    while (b < bEnd && !isWording(after.charCodeAt(b))) b++;
    if (a === aStart && b === bStart) return a === aEnd && b === bEnd ? edits : null;
    while (a > aStart && b > bStart && before.charCodeAt(a - 1) === after.charCodeAt(b - 1)) {
      a--;
      b--;
    }
    edits.push({ aStart, aEnd: a, bStart, bEnd: b });
  }
}

function isWording(unit: number): boolean {
  const lower = unit | 0x20;
  return (lower >= 0x61 && lower <= 0x7a) || (unit >= 0x30 && unit <= 0x39) || unit > LAST_ASCII;
}
