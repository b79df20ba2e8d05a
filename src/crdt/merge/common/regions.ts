/** Groups the edits of two sides into the regions of a three-way merge. */
import type { DiffEdit } from '../../diff/myers.js';
import type { ThreeWay } from './merged.js';

/** Lines of the common version that at least one side changed, with both new versions. */
export type Region = ThreeWay<LineSpan>;

export type LineSpan = readonly [start: number, end: number];

/** Combines edits of both sides that overlap or touch. */
export function* regionsOf(
  earlier: readonly DiffEdit[],
  later: readonly DiffEdit[],
): Iterable<Region> {
  const [one, other] = [new EditCursor(earlier), new EditCursor(later)];
  for (;;) {
    const start = Math.min(one.next, other.next);
    if (start === Infinity) return;
    const from = [start + one.shift, start + other.shift] as const;
    let end = start;
    for (let before = -1; before !== end;) {
      before = end;
      end = other.take(one.take(end));
    }
    yield {
      base: [start, end],
      earlier: [from[0], end + one.shift],
      later: [from[1], end + other.shift],
    };
  }
}

/** Joins neighbouring edits if `isBreak` accepts the unchanged lines between them. */
export function joinEditsAcross(
  edits: readonly DiffEdit[],
  isBreak: (from: number, to: number) => boolean,
): readonly DiffEdit[] {
  const joined: DiffEdit[] = [];
  for (const edit of edits) {
    const last = joined.at(-1);
    if (last === undefined || !isBreak(last.aEnd, edit.aStart)) joined.push(edit);
    else joined[joined.length - 1] = { ...last, aEnd: edit.aEnd, bEnd: edit.bEnd };
  }
  return joined;
}

/** Iterates over the edits of one side. */
class EditCursor {
  private at = 0;
  /** Number of lines that this side has added so far, minus those that it deleted. */
  shift = 0;

  constructor(private readonly edits: readonly DiffEdit[]) {}

  get next(): number {
    return this.edits[this.at]?.aStart ?? Infinity;
  }

  /** Skips all edits that begin at or before a line. Returns the line where the last one ends. */
  take(end: number): number {
    let to = end;
    for (; this.next <= to; this.at += 1) {
      const { aEnd, bEnd } = this.edits[this.at]!;
      to = Math.max(to, aEnd);
      this.shift = bEnd - aEnd;
    }
    return to;
  }
}
