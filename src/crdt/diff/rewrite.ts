/** Estimates the work of a merge from the lines that one side has replaced, without computing a diff. */
import { lineStarts } from './lines.js';

/** More lines than a note or a source file of usual size has, even after a formatter. */
export const REWRITTEN_LINES_MIN = 2_500;
const REWRITTEN_SHARE_MIN = 1 / 4;
/** A long line counts once more for each stretch of this length. */
const LINE_UNITS = 200;
const WEIGHTS = 2 ** 20;

/** True if many lines are gone, and many are new. Adding or deleting alone merges quickly. */
export function isRewrite(before: string, after: string): boolean {
  if (Math.min(before.length, after.length) < REWRITTEN_LINES_MIN) return false;
  const [old, now] = [lineKeys(before), lineKeys(after)];
  let [all, gone, added] = [0, 0, 0];
  for (let [a, b] = [0, 0]; a < old.length || b < now.length;) {
    const [one, other] = [old[a] ?? Infinity, now[b] ?? Infinity];
    if (one <= other) all += old[a++]! % WEIGHTS;
    if (one < other) gone += one % WEIGHTS;
    else if (other < one) added += other % WEIGHTS;
    if (other <= one) b++;
  }
  return Math.min(gone, added) >= REWRITTEN_LINES_MIN && gone >= REWRITTEN_SHARE_MIN * all;
}

/** For each line, its FNV-1a hash followed by its weight; sorted. A map of the lines takes five times as long. */
function lineKeys(text: string): Float64Array {
  const starts = lineStarts(text);
  const keys = new Float64Array(starts.length - 1);
  for (let line = 0; line < keys.length; line++)
    keys[line] = keyOf(text, starts[line]!, starts[line + 1]!);
  return keys.sort();
}

/** A blank line needs no merging, and so has no weight. */
function keyOf(text: string, start: number, end: number): number {
  let hash = 0x811c9dc5 | 0;
  for (let at = start; at < end; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  const weight = text[start] === '\n' ? 0 : 1 + Math.floor((end - start) / LINE_UNITS);
  return (hash >>> 0) * WEIGHTS + Math.min(weight, WEIGHTS - 1);
}

/** Whether a merge of two versions with their base would take too long. */
export function areBothRewritten({
  base,
  earlier,
  later,
}: Readonly<Record<'base' | 'earlier' | 'later', string>>): boolean {
  return earlier !== later && isRewrite(base, earlier) && isRewrite(base, later);
}
