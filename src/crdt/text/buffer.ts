/** A gap buffer of code points. Holds the text of a document while its history is linear. */
import { WnError } from '../../core/errors.js';
import {
  countCodePoints,
  fromCodePoints,
  writeCodePoints,
  type CodePoints,
} from '../diff/codepoints.js';
import type { TextRun } from './op.js';

const GAP_MIN = 256;

export class TextBuffer {
  /** Narrow until a text needs more, because then it converts to a string several times faster. */
  private points: CodePoints;
  private gapStart = 0;
  private gapEnd: number;

  constructor(text = '') {
    this.points = new Uint16Array(text.length);
    this.gapEnd = text.length;
    this.insert(0, text);
  }

  /** Length in code points. */
  get length(): number {
    return this.points.length - (this.gapEnd - this.gapStart);
  }

  /** Throws `invalid`, before any change, if the position is outside of the text. */
  insert(pos: number, text: string): void {
    this.check(pos, 0);
    if (this.points instanceof Uint16Array && countCodePoints(text) < text.length)
      this.points = new Uint32Array(this.points);
    // A string has at most as many code points as code units.
    this.openGap(pos, text.length);
    this.gapStart = writeCodePoints(text, this.points, this.gapStart);
  }

  /** Throws `invalid`, before any change, if the range isn't within the text. */
  delete(pos: number, count: number): void {
    this.check(pos, count);
    this.openGap(pos, 0);
    this.gapEnd += count;
  }

  apply(run: TextRun): void {
    if (typeof run[1] === 'string') this.insert(run[0], run[1]);
    else this.delete(run[0], run[1]);
  }

  /** The code points from `start` up to but excluding `end`, as a string. */
  slice(start: number, end: number): string {
    this.check(start, end - start);
    const gap = this.gapEnd - this.gapStart;
    const before = fromCodePoints(this.points, start, Math.min(end, this.gapStart));
    return before + fromCodePoints(this.points, Math.max(start + gap, this.gapEnd), end + gap);
  }

  toString(): string {
    return this.slice(0, this.length);
  }

  private check(pos: number, count: number): void {
    const fits = Number.isSafeInteger(pos) && Number.isSafeInteger(count) && pos >= 0 && count >= 0;
    if (fits && pos + count <= this.length) return;
    throw new WnError(
      'invalid',
      `an edit of ${count} at code point ${pos} lies outside the text of ${this.length}; nothing was changed`,
    );
  }

  /** Moves the gap to `pos` and makes it at least `size` wide. */
  private openGap(pos: number, size: number): void {
    if (this.gapEnd - this.gapStart < size) this.grow(size);
    if (pos < this.gapStart) {
      const width = this.gapStart - pos;
      this.points.copyWithin(this.gapEnd - width, pos, this.gapStart);
      this.gapStart -= width;
      this.gapEnd -= width;
    } else if (pos > this.gapStart) {
      const width = pos - this.gapStart;
      this.points.copyWithin(this.gapStart, this.gapEnd, this.gapEnd + width);
      this.gapStart += width;
      this.gapEnd += width;
    }
  }

  private grow(size: number): void {
    const used = this.length;
    const capacity = used + size + Math.max(GAP_MIN, used >> 1);
    const next = new (this.points instanceof Uint16Array ? Uint16Array : Uint32Array)(capacity);
    const tail = this.points.length - this.gapEnd;
    next.set(this.points.subarray(0, this.gapStart));
    next.set(this.points.subarray(this.gapEnd), capacity - tail);
    this.gapEnd = capacity - tail;
    this.points = next;
  }
}

/** Applies runs to a text. Throws `invalid` if one doesn't fit. */
export function applyRuns(before: string, runs: readonly TextRun[]): string {
  const buffer = new TextBuffer(before);
  for (const run of runs) buffer.apply(run);
  return buffer.toString();
}
