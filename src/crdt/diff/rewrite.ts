/** Estimates the work of a merge from the lines that one side has replaced, without computing a diff. */
import { linesOf } from './lines.js';

/** More lines than a note or a source file of usual size has, even after a formatter. */
export const REWRITTEN_LINES_MIN = 2_500;
const REWRITTEN_SHARE_MIN = 1 / 4;
/** A long line counts once more for each stretch of this length. */
const LINE_UNITS = 200;

/** True if many lines are gone, and many are new. Adding or deleting alone merges quickly. */
export function isRewrite(before: string, after: string): boolean {
  if (Math.min(before.length, after.length) < REWRITTEN_LINES_MIN) return false;
  /** How much more often each line occurs afterwards. */
  const surplus = new Map<string, number>();
  const count = (line: string, by: number): void =>
    void surplus.set(line, (surplus.get(line) ?? 0) + by);
  const newLines = linesOf(after)[Symbol.iterator]();
  let all = 0;
  for (const line of linesOf(before)) {
    all += weightOf(line);
    const other = newLines.next().value as string | undefined;
    if (other === line) continue;
    count(line, -1);
    if (other !== undefined) count(other, 1);
  }
  for (let next = newLines.next(); next.done !== true; next = newLines.next()) count(next.value, 1);
  let gone = 0;
  let added = 0;
  for (const [line, more] of surplus) {
    if (more < 0) gone -= more * weightOf(line);
    else added += more * weightOf(line);
  }
  return Math.min(gone, added) >= REWRITTEN_LINES_MIN && gone >= REWRITTEN_SHARE_MIN * all;
}

/** Whether a merge of two versions with their base would take too long. */
export function areBothRewritten({
  base,
  earlier,
  later,
}: Readonly<Record<'base' | 'earlier' | 'later', string>>): boolean {
  return earlier !== later && isRewrite(base, earlier) && isRewrite(base, later);
}

/** A blank line needs no merging. */
function weightOf(line: string): number {
  return line === '\n' ? 0 : 1 + Math.floor(line.length / LINE_UNITS);
}
