/** Finds the shortest edit script between two sequences of numbers. Gives up beyond a limit. */
import { internKey } from '../../core/collections.js';
import { DIFF_EDITS_MAX, DIFF_STEPS_MAX } from '../../core/limits.js';

/** Replaces `[aStart, aEnd)` of one sequence by `[bStart, bEnd)` of the other. */
export interface DiffEdit {
  readonly aStart: number;
  readonly aEnd: number;
  readonly bStart: number;
  readonly bEnd: number;
}

export type Sequence = Int32Array | Uint32Array;

/** Comparisons that a diff may still make, for all its hunks together. */
export interface DiffBudget {
  stepsLeft: number;
}

export function newDiffBudget(): DiffBudget {
  return { stepsLeft: DIFF_STEPS_MAX };
}

export interface EditScript {
  /** In ascending order, with equal elements between any two. */
  readonly edits: readonly DiffEdit[];
  /**
   * False if the search was given up. Then one edit covers everything between the common prefix and
   * suffix.
   */
  readonly isShortest: boolean;
}

/** Gives up if more than `DIFF_EDITS_MAX` elements differ or the effort is used up. */
export function editScript(a: Sequence, b: Sequence, effort = newDiffBudget()): EditScript {
  const middle = withoutCommonEnds(a, b);
  const { aStart, aEnd, bStart, bEnd } = middle;
  if (aStart === aEnd && bStart === bEnd) return { edits: [], isShortest: true };
  if (aStart === aEnd || bStart === bEnd) return { edits: [middle], isShortest: true };
  const edits = shortestEdits(a.subarray(aStart, aEnd), b.subarray(bStart, bEnd), effort);
  if (edits === undefined) return { edits: [middle], isShortest: false };
  return { edits: edits.map((edit) => shiftEdit(edit, aStart, bStart)), isShortest: true };
}

/** The edits between two lists of texts. */
export function diffStringLists(
  before: readonly string[],
  after: readonly string[],
): readonly DiffEdit[] {
  const numbers = new Map<string, number>();
  const number = (text: string): number => internKey(text, numbers);
  return editScript(Int32Array.from(before, number), Int32Array.from(after, number)).edits;
}

function shortestEdits(a: Sequence, b: Sequence, effort: DiffBudget): DiffEdit[] | undefined {
  const max = Math.min(a.length + b.length, DIFF_EDITS_MAX);
  // The furthest position in `a` on each diagonal. Diagonal 0 is at index `zero`.
  const zero = max + 1;
  const furthest = new Int32Array(2 * max + 3);
  const rounds: Int32Array[] = [];
  for (let edits = 0; edits <= max && effort.stepsLeft > 0; edits += 1) {
    rounds.push(furthest.slice(zero - edits - 1, zero + edits + 2));
    for (let diagonal = -edits; diagonal <= edits; diagonal += 2) {
      const at = zero + diagonal;
      const isInsert = goesDown(diagonal, edits, furthest[at - 1]!, furthest[at + 1]!);
      const from = isInsert ? furthest[at + 1]! : furthest[at - 1]! + 1;
      const x = endOfEqualRun(a, b, from, diagonal);
      furthest[at] = x;
      effort.stepsLeft -= x - from + 1;
      if (x >= a.length && x - diagonal >= b.length) {
        return trace(rounds, a.length, b.length);
      }
    }
  }
  return undefined;
}

/** Apart from its caller, so that V8 optimises only this loop in a command with a few small diffs. */
function endOfEqualRun(a: Sequence, b: Sequence, from: number, diagonal: number): number {
  let x = from;
  while (x < a.length && x - diagonal < b.length && a[x] === b[x - diagonal]) x += 1;
  return x;
}

function goesDown(diagonal: number, edits: number, left: number, right: number): boolean {
  return diagonal === -edits || (diagonal !== edits && left < right);
}

/** Walks back from the ends of both sequences through the positions saved before each round. */
function trace(rounds: readonly Int32Array[], aLength: number, bLength: number): DiffEdit[] {
  const edits: DiffEdit[] = [];
  let x = aLength;
  let y = bLength;
  for (let round = rounds.length - 1; round > 0; round -= 1) {
    const furthest = rounds[round]!;
    const diagonal = x - y;
    const at = round + 1 + diagonal;
    const isInsert = goesDown(diagonal, round, furthest[at - 1]!, furthest[at + 1]!);
    x = isInsert ? furthest[at + 1]! : furthest[at - 1]!;
    y = x - diagonal + (isInsert ? -1 : 1);
    const edit = { aStart: x, aEnd: isInsert ? x : x + 1, bStart: y, bEnd: isInsert ? y + 1 : y };
    const next = edits.at(-1);
    if (next?.aStart === edit.aEnd && next.bStart === edit.bEnd) {
      edits[edits.length - 1] = { ...next, aStart: edit.aStart, bStart: edit.bStart };
    } else edits.push(edit);
  }
  return edits.reverse();
}

/** One edit for everything between the common prefix and suffix. It is empty if both are equal. */
export function withoutCommonEnds<Item>(a: ArrayLike<Item>, b: ArrayLike<Item>): DiffEdit {
  const max = Math.min(a.length, b.length);
  let start = 0;
  while (start < max && a[start] === b[start]) start += 1;
  let end = 0;
  while (end < max - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end += 1;
  return { aStart: start, aEnd: a.length - end, bStart: start, bEnd: b.length - end };
}

/** Checks whether two elements are equal and edits may move across them. */
export type CanSlideEdit = (one: number, other: number) => boolean;

/**
 * Moves pure insertions and deletions as far towards the end as the result stays the same: of "aa",
 * the last one is deleted. So two authors who make the same change edit the same position, even if
 * their other changes differ.
 */
export function slideEditsToEnd(
  edits: readonly DiffEdit[],
  a: CanSlideEdit,
  b: CanSlideEdit,
  aLength: number,
): DiffEdit[] {
  let limit = aLength + 1;
  const slid = edits.toReversed().map((edit) => {
    let { aStart, aEnd, bStart, bEnd } = edit;
    const isPure = aStart === aEnd || bStart === bEnd;
    while (isPure && aEnd + 1 < limit && (aStart === aEnd ? b(bStart, bEnd) : a(aStart, aEnd))) {
      [aStart, aEnd, bStart, bEnd] = [aStart + 1, aEnd + 1, bStart + 1, bEnd + 1];
    }
    limit = aStart;
    return { aStart, aEnd, bStart, bEnd };
  });
  return slid.reverse();
}

/** Converts an edit of a part to positions in the whole. */
export function shiftEdit(edit: DiffEdit, a: number, b: number): DiffEdit {
  return {
    aStart: edit.aStart + a,
    aEnd: edit.aEnd + a,
    bStart: edit.bStart + b,
    bEnd: edit.bEnd + b,
  };
}

/** The position of each of `count` items after the edits, or -1 if they remove it. */
export function keptPositions(edits: readonly DiffEdit[], count: number): Int32Array {
  const positions = new Int32Array(count).fill(-1);
  let [from, to] = [0, 0];
  for (const { aStart, aEnd, bEnd } of edits) {
    while (from < aStart) positions[from++] = to++;
    [from, to] = [aEnd, bEnd];
  }
  while (from < count) positions[from++] = to++;
  return positions;
}
