/** Compares two edits of one text by the lines that they change. */
import { withFinalNewline } from '../../crdt/diff/lines.js';
import { lineReplacements } from '../../crdt/merge/common/merged.js';
import { hasWords } from '../../crdt/merge/outline/syntax.js';

/**
 * Whether both edits change one line, or add the same line anywhere. A merge
 * accepts an equal change twice, so its clashes don't show this.
 */
export function changeSamePlace(base: string, one: string, other: string): boolean {
  const editsTo = (text: string): ReturnType<typeof lineReplacements> =>
    lineReplacements(comparable(base), comparable(text));
  const [a, b] = [editsTo(one), editsTo(other)];
  for (let [i, j] = [0, 0]; i < a.length && j < b.length;) {
    const [[aStart, aEnd], [bStart, bEnd]] = [a[i]!.range, b[j]!.range];
    if (aStart < bEnd && bStart < aEnd) return true;
    if (aStart === bStart && a[i]!.by === b[j]!.by && a[i]!.by !== '') return true;
    if (aEnd < bEnd || (aEnd === bEnd && aStart < bStart)) i++;
    else j++;
  }
  const known = new Set(linesOf(comparable(base)));
  const added = new Set(a.flatMap(({ by }) => linesOf(by)).filter((line) => !known.has(line)));
  return b.some(({ by }) => linesOf(by).some((line) => added.has(line)));
}

/** In JSON, a line has a comma or none, depending on its place. */
function comparable(text: string): string {
  return text && withFinalNewline(text).replaceAll(',\n', '\n');
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').filter(hasWords);
}
