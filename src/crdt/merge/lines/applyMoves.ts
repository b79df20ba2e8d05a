/**
 * Handles lines that one side moved and the other one changed. An ordinary merge would see a
 * deletion that conflicts with an edit, and a new line elsewhere. So the move is first applied to
 * the common version and to the other side. Then only an edit in place remains. If both sides moved
 * a line, the later move counts.
 */
import type { DiffEdit } from '../../diff/myers.js';
import { alignUnits } from './align.js';
import type { ThreeWay } from '../common/merged.js';

/** One side's version of the lines. */
export interface EditedLines {
  readonly lines: readonly string[];
  readonly edits: readonly DiffEdit[];
}

export interface LineMove {
  /** Line in the common version. */
  readonly line: number;
  /** Line on the side that moved it. */
  readonly to: number;
}

type SideWithMoves = readonly [EditedLines, readonly LineMove[]];

/** Each side's moves must be in its own order. Null if there are none. */
export function applyLineMoves(
  lines: readonly string[],
  [one, movesOfOne]: SideWithMoves,
  [other, movesOfOther]: SideWithMoves,
): ThreeWay<string> | null {
  if (movesOfOne.length + movesOfOther.length === 0) return null;
  const order = new Order(lines.length);
  order.follow(movesOfOne, one);
  order.follow(movesOfOther, other);
  return {
    base: order.lines.map((line) => lines[line]!).join(''),
    earlier: reordered(order, lines, one, movesOfOne),
    later: reordered(order, lines, other, movesOfOther),
  };
}

/** The order of the common version's lines after the moves, as a linked list. */
class Order {
  /** For each line, the one after it. The last element stands for the start of the text. */
  private readonly next: Int32Array;
  private readonly previous: Int32Array;

  constructor(private readonly start: number) {
    const length = start + 1;
    this.next = Int32Array.from({ length }, (_, line) => (line + 1) % length);
    this.previous = Int32Array.from({ length }, (_, line) => (line + start) % length);
  }

  get lines(): readonly number[] {
    const lines: number[] = [];
    for (let line = this.next[this.start]!; line !== this.start; line = this.next[line]!)
      lines.push(line);
    return lines;
  }

  /** Puts each moved line after the line that it follows on the side that moved it. */
  follow(moves: readonly LineMove[], mover: EditedLines): void {
    const owners = ownersOf(mover, moves);
    let [anchor, at] = [this.start, 0];
    for (const { line, to } of moves) {
      for (; at < to; at += 1) anchor = owners[at] ?? anchor;
      this.link(this.previous[line]!, this.next[line]!);
      const after = this.next[anchor]!;
      this.link(anchor, line);
      this.link(line, after);
    }
  }

  private link(line: number, next: number): void {
    this.next[line] = next;
    this.previous[next] = line;
  }
}

/** For each line of a side, the corresponding line of the common version; null for a new line. */
function ownersOf({ lines, edits }: EditedLines, moves: readonly LineMove[]): (number | null)[] {
  const owners: (number | null)[] = [];
  let line = 0;
  for (const { aStart, aEnd, bEnd } of edits) {
    for (; line < aStart; line += 1) owners.push(line);
    while (owners.length < bEnd) owners.push(null);
    line = aEnd;
  }
  while (owners.length < lines.length) owners.push(line++);
  for (const { line: moved, to } of moves) owners[to] = moved;
  return owners;
}

/**
 * Returns a side's text with its lines in the new order. An inserted line stays after the same line
 * as before.
 */
function reordered(
  { lines: order }: Order,
  base: readonly string[],
  side: EditedLines,
  moves: readonly LineMove[],
): string {
  const owners = ownersOf(side, moves);
  const isMoved = new Set(moves.map(({ line }) => line));
  for (const { aStart, aEnd, bStart, bEnd } of side.edits) {
    const pairs = alignUnits(base.slice(aStart, aEnd), side.lines.slice(bStart, bEnd));
    for (const pair of pairs) {
      const isPair = pair.aEnd - pair.aStart === 1 && pair.bEnd - pair.bStart === 1;
      const [from, to] = [aStart + pair.aStart, bStart + pair.bStart];
      if (isPair && owners[to] === null && !isMoved.has(from)) owners[to] = from;
    }
  }
  const rank = new Map(order.map((line, at) => [line, at]));
  let last = -1;
  const placed = side.lines.map((text, at) => {
    const owner = owners[at] ?? null;
    if (owner !== null) last = rank.get(owner)!;
    return { text, at, rank: last };
  });
  return placed
    .sort((a, b) => a.rank - b.rank || a.at - b.at)
    .map(({ text }) => text)
    .join('');
}
