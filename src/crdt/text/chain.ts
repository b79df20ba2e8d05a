/**
 * The texts along a series of ops, each of which was typed on the text of the one before. That needs no
 * merge. An op doesn't say which text it has deleted, so the first pass forwards notes that. From then
 * on, a step in either direction costs as much as its edit.
 */
import { countCodePoints } from '../diff/codepoints.js';
import { TextBuffer } from './buffer.js';
import { measureTextRuns, type TextRun } from './op.js';

const RUN_BYTES = 80;

export class TextChain {
  /** An estimate of the memory. */
  bytes: number;
  private readonly buffer: TextBuffer;
  /** For each edit that was ever applied, the runs that take it back. Empty for a malformed one. */
  private readonly undos: (readonly TextRun[])[] = [];
  /** The number of edits that the buffer includes. */
  private at = 0;

  constructor(
    start: string,
    private readonly edits: readonly (readonly TextRun[])[],
  ) {
    this.buffer = new TextBuffer(start);
    this.bytes = 6 * start.length;
  }

  textAfter(count: number): string {
    for (; this.at > count; this.at--) this.apply(this.undos[this.at - 1]!);
    for (; this.at < count; this.at++) {
      const runs = this.edits[this.at]!;
      const undo = this.undos[this.at];
      if (undo === undefined) this.undos.push(this.applyFirstTime(runs));
      else if (undo.length > 0) this.apply(runs);
    }
    return this.buffer.toString();
  }

  private apply(runs: readonly TextRun[]): void {
    for (const run of runs) this.buffer.apply(run);
  }

  private applyFirstTime(runs: readonly TextRun[]): readonly TextRun[] {
    const { buffer } = this;
    const sizes = measureTextRuns(runs);
    // A malformed op changes no text, as in `merged.ts`.
    if (sizes === undefined || sizes.needs > buffer.length) return [];
    this.bytes += RUN_BYTES * (runs.length + 1) + 6 * sizes.inserted + sizes.deleted;
    return runs
      .map((run): TextRun => {
        const [pos, what] = run;
        const undo: TextRun =
          typeof what === 'string'
            ? [pos, countCodePoints(what)]
            : [pos, buffer.slice(pos, pos + what)];
        buffer.apply(run);
        return undo;
      })
      .reverse();
  }
}
