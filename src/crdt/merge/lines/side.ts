/** What one side has made of each unit in a region of the common text. */
import type { DiffEdit } from '../../diff/myers.js';
import { alignUnits } from './align.js';
import { isSentence, spaceAfter } from '../common/units.js';

/** An insertion, split where it leaves the paragraph in which it begins. */
interface Continuation {
  /** The white space before the insertion. */
  readonly gap: string;
  readonly sentences: readonly string[];
  readonly rest: readonly string[];
}

/** One side's version of the units in the common text. */
export class Side {
  private readonly inserts = new Map<number, DiffEdit>();
  /**
   * For each unit of the common text: the edit that changed it, or the unchanged unit as written on
   * this side.
   */
  private readonly changes: (DiffEdit | string)[] = [];

  constructor(
    base: readonly string[],
    private readonly units: readonly string[],
    edits = alignUnits(base, units),
  ) {
    let own = 0;
    for (const edit of edits) {
      while (this.changes.length < edit.aStart) this.changes.push(units[own++]!);
      if (edit.aStart === edit.aEnd) this.inserts.set(edit.aStart, edit);
      while (this.changes.length < edit.aEnd) this.changes.push(edit);
      own = edit.bEnd;
    }
    while (this.changes.length < base.length) this.changes.push(units[own++]!);
  }

  insertedAt(at: number): readonly string[] {
    const edit = this.inserts.get(at);
    return edit === undefined ? [] : this.units.slice(edit.bStart, edit.bEnd);
  }

  /** Whether this side has edited or deleted a unit. */
  hasChanged(at: number): boolean {
    return typeof this.changes[at] === 'object';
  }

  /** Null unless this side has inserted something right after a sentence. */
  continuationAt(at: number): Continuation | null {
    const before = this.units[(this.inserts.get(at)?.bStart ?? 0) - 1];
    if (before === undefined || !isSentence(before)) return null;
    const inserted = this.insertedAt(at);
    const end = inserted.findIndex((unit) => !isSentence(unit));
    const sentences = end < 0 ? inserted : inserted.slice(0, end);
    return { gap: spaceAfter(before), sentences, rest: inserted.slice(sentences.length) };
  }

  /** Extends the range from `start` to `end` so that it covers all edits that begin within it. */
  endOf(start: number, end: number): number {
    let to = end;
    for (let at = start; at < to; at += 1) {
      const change = this.changes[at]!;
      if (typeof change !== 'string') to = Math.max(to, change.aEnd);
    }
    return to;
  }

  /** This side's version of the units in `[start, end)`, including insertions between them. */
  text(start: number, end: number): string {
    let text = '';
    for (let at = start; at < end;) {
      if (at > start) text += this.insertedAt(at).join('');
      const change = this.changes[at]!;
      if (typeof change === 'string') text += change;
      else text += this.units.slice(change.bStart, change.bEnd).join('');
      at = typeof change === 'string' ? at + 1 : change.aEnd;
    }
    return text;
  }
}
