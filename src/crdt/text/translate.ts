/**
 * Converts positions in the visible text to positions that are valid on every device. Verdicts may
 * change, so positions in ops also count void ops. Runs typed on the live text of a document with
 * void ops must therefore be converted before writing.
 *
 * A code point is visible again if all its deletions are void. But it is missing from the full
 * text, so no position of that text can address it. In this case the runs count tombstones, that
 * is, every item ever inserted.
 */
import { WnError } from '../../core/errors.js';
import { countCodePoints } from '../diff/codepoints.js';
import type { TextRun } from './op.js';
import type { VisibilitySpan } from './walker.js';

export interface FullTextRuns {
  readonly runs: readonly TextRun[];
  /** Goes into the op together with the runs. Determines what their positions count. */
  readonly tombstones: boolean;
}

/**
 * Returns runs on the full text with the same effect as `runs` on the live text. Throws `invalid`
 * if a run doesn't fit the live text.
 */
export function toFullTextRuns(
  stretches: readonly VisibilitySpan[],
  runs: readonly TextRun[],
): FullTextRuns {
  const tombstones = stretches.some(({ live, visible }) => live && !visible);
  const cursor = new Cursor(stretches, tombstones);
  for (const [pos, what] of runs) {
    cursor.moveTo(pos);
    if (typeof what === 'string') cursor.insert(what);
    else cursor.delete(what);
  }
  return { runs: cursor.runs, tombstones };
}

/** A position between two items. Runs mostly move forward, so moving is cheap. */
class Cursor {
  readonly runs: TextRun[] = [];
  private readonly before: VisibilitySpan[] = [];
  private readonly after: VisibilitySpan[];
  private livePos = 0;
  private fullPos = 0;

  constructor(
    stretches: readonly VisibilitySpan[],
    private readonly tombstones: boolean,
  ) {
    this.after = [...stretches].reverse();
  }

  /** Moves directly after the live code point before `pos`. */
  moveTo(pos: number): void {
    for (let last = this.before.at(-1); last !== undefined; last = this.before.at(-1)) {
      if (last.live && this.livePos <= pos) break;
      this.before.pop();
      this.after.push(last);
      if (last.live) this.livePos -= last.length;
      this.fullPos -= this.width(last);
    }
    while (this.livePos < pos) this.pass(this.take(pos - this.livePos));
  }

  insert(text: string): void {
    this.runs.push([this.fullPos, text]);
    this.pass({ length: countCodePoints(text), live: true, visible: true });
  }

  delete(count: number): void {
    for (let left = count; left > 0;) {
      const next = this.take(left);
      if (next.live) {
        this.emitDelete(next.length);
        left -= next.length;
        this.pass({ length: next.length, live: false, visible: false });
      } else this.pass(next);
    }
  }

  private emitDelete(count: number): void {
    const last = this.runs.at(-1);
    const joins =
      last !== undefined &&
      typeof last[1] === 'number' &&
      last[0] + (this.tombstones ? last[1] : 0) === this.fullPos;
    if (joins) this.runs[this.runs.length - 1] = [last[0], last[1] + count];
    else this.runs.push([this.fullPos, count]);
  }

  /** Takes the next stretch. Cuts a live one to `max` items. */
  private take(max: number): VisibilitySpan {
    const next = this.after.pop();
    if (next === undefined) {
      throw new WnError('invalid', 'an edit lies outside the text; nothing was changed', {
        hint: 'compute the edit again from the current text',
      });
    }
    if (!next.live || next.length <= max) return next;
    this.after.push({ ...next, length: next.length - max });
    return { ...next, length: max };
  }

  private pass(stretch: VisibilitySpan): void {
    this.before.push(stretch);
    if (stretch.live) this.livePos += stretch.length;
    this.fullPos += this.width(stretch);
  }

  private width({ length, visible }: VisibilitySpan): number {
    return this.tombstones || visible ? length : 0;
  }
}
