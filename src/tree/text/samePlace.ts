/** Compares two edits of one text by the lines that they change. */
import { diffByLine, linesOf, lineStarts, withFinalNewline } from '../../crdt/diff/lines.js';
import type { Clash } from '../../crdt/merge/common/merged.js';
import { hasWords } from '../../crdt/merge/outline/syntax.js';

/** Replaces the lines of the base from `start` to `end` with `lines`, which begin at line `at`. */
interface LineEdit {
  readonly start: number;
  readonly end: number;
  readonly at: number;
  readonly lines: readonly string[];
}

/**
 * Whether both edits change one line, or add the same line anywhere. A merge
 * accepts an equal change twice, so its clashes don't show this.
 */
export function changeSamePlace(base: string, one: string, other: string): boolean {
  return placesChangedByBoth(base, one, other).length > 0;
}

/** The ranges of `one` for which `changeSamePlace` holds, in ascending order. */
export function placesChangedByBoth(
  base: string,
  one: string,
  other: string,
): readonly Clash['range'][] {
  const [edits, others] = [lineEdits(base, one), lineEdits(base, other)];
  const known = new Set(linesOf(comparable(base)));
  const added = new Set(
    others.flatMap(({ lines }) => lines).filter((line) => hasWords(line) && !known.has(line)),
  );
  const starts = lineStarts(one);
  const rangeOf = (at: number, count: number): Clash['range'] => [starts[at]!, starts[at + count]!];
  let next = 0;
  return edits.flatMap(({ start, end, at, lines }) => {
    while (next < others.length && others[next]!.end < start) next++;
    for (let index = next; index < others.length && others[index]!.start <= end; index++) {
      const rival = others[index]!;
      const isEqual = rival.start === start && rival.lines.join('') === lines.join('');
      if ((start < rival.end && rival.start < end) || (isEqual && lines.length > 0))
        return [rangeOf(at, lines.length)];
    }
    return lines.flatMap((line, offset) => (added.has(line) ? [rangeOf(at + offset, 1)] : []));
  });
}

/** If as many lines come as go, each is an edit of its own. */
function lineEdits(base: string, text: string): readonly LineEdit[] {
  const all = [...linesOf(comparable(text))];
  return diffByLine(comparable(base), comparable(text)).edits.flatMap((edit) => {
    const { aStart: start, aEnd: end, bStart: at, bEnd } = edit;
    const lines = all.slice(at, bEnd);
    if (lines.length !== end - start) return [{ start, end, at, lines }];
    return lines.map((line, n) => ({
      start: start + n,
      end: start + n + 1,
      at: at + n,
      lines: [line],
    }));
  });
}

/** In JSON, a line has a comma or none, depending on its place. */
function comparable(text: string): string {
  return text && withFinalNewline(text).replaceAll(',\n', '\n');
}
