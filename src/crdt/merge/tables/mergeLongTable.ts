/**
 * Merges a few edits of a long table without reading its other rows. It finds the untouched stretches by
 * comparing the texts, and merges only the rest. This is part of `MERGE_RULES.long`.
 */
import { equalLength } from '../../diff/lines.js';
import { mapVersions, MERGE_SIDES, type TextMergeResult, type ThreeWay } from '../common/merged.js';

const TABLE_CHARS_MIN = 256 * 1024;
/** This many lines stay around each change, and show where a hidden stretch belongs. */
const CONTEXT_LINES = 16;
/** After a change, the texts must agree again within this many lines. */
const SKIPPED_LINES_MAX = 256;
const CHANGES_MAX = 1_000;

/** Lines that a side has kept. `shift` is their position there, less that in the base. */
interface KeptRun {
  readonly start: number;
  readonly end: number;
  readonly shift: number;
}

interface HiddenStretch {
  readonly start: number;
  readonly end: number;
  readonly shifts: ThreeWay<number>;
}

/**
 * Null unless the merge is clean. Whether a column names the rows depends on the whole table, so only
 * that can tell a conflict from two rows that merely share a value.
 */
export function mergeLongTable(
  texts: ThreeWay<string>,
  merge: (abridged: ThreeWay<string>) => TextMergeResult,
): TextMergeResult | null {
  const { base } = texts;
  if (base.length < TABLE_CHARS_MIN) return null;
  const [earlier, later] = MERGE_SIDES.map((side) => keptRuns(base, texts[side]));
  const hidden = earlier && later ? hiddenStretches(base, earlier, later) : [];
  if (hidden.length === 0) return null;
  const abridged = mapVersions(texts, (text, version) => {
    let [kept, done] = ['', 0];
    for (const { start, end, shifts } of hidden) {
      kept += text.slice(done, start + shifts[version]);
      done = end + shifts[version];
    }
    return kept + text.slice(done);
  });
  const merged = merge(abridged);
  if (merged.clashes.length > 0) return null;
  let [text, done] = ['', 0];
  for (const { start, end } of hidden) {
    const above = base.slice(linesBack(base, start, CONTEXT_LINES), start);
    const joint = above + base.slice(end, linesOn(base, end, CONTEXT_LINES));
    const found = merged.text.indexOf(joint);
    const at = found + above.length;
    if (found < 0 || at < done || merged.text.includes(joint, found + 1)) return null;
    text += merged.text.slice(done, at) + base.slice(start, end);
    done = at;
  }
  return { text: text + merged.text.slice(done), clashes: [] };
}

/** Null if the side has changed too much. */
function keptRuns(base: string, side: string): readonly KeptRun[] | null {
  const runs: KeptRun[] = [];
  for (let [start, shift] = [0, 0]; runs.length < CHANGES_MAX;) {
    const equal = equalLength(
      Math.min(base.length - start, side.length - start - shift),
      (from, to) =>
        base.slice(start + from, start + to) ===
        side.slice(start + shift + from, start + shift + to),
    );
    const end =
      equal === 0 ? start : Math.max(start, base.lastIndexOf('\n', start + equal - 1) + 1);
    runs.push({ start, end, shift });
    if (linesOn(base, end, 2 * CONTEXT_LINES) === base.length) return runs;
    const next = nextAgreement(base, end, side, end + shift);
    if (next === null) return null;
    [start, shift] = [next.inBase, next.inSide - next.inBase];
  }
  return null;
}

/** The first place after a change from which both texts have some equal lines. */
function nextAgreement(
  base: string,
  fromBase: number,
  side: string,
  fromSide: number,
): { readonly inBase: number; readonly inSide: number } | null {
  const window = `\n${side.slice(fromSide, linesOn(side, fromSide, SKIPPED_LINES_MAX))}`;
  let inBase = fromBase;
  for (let skipped = 0; skipped < SKIPPED_LINES_MAX && inBase < base.length; skipped++) {
    const found = window.indexOf(`\n${base.slice(inBase, linesOn(base, inBase, 4))}`);
    if (found >= 0) return { inBase, inSide: fromSide + found };
    inBase = linesOn(base, inBase, 1);
  }
  return null;
}

/** What both sides have kept, without the context. Each stretch begins and ends between two rows. */
function hiddenStretches(
  base: string,
  earlier: readonly KeptRun[],
  later: readonly KeptRun[],
): readonly HiddenStretch[] {
  const hidden: HiddenStretch[] = [];
  // A line can begin within a quoted cell.
  let [quote, isQuoted] = [base.indexOf('"'), false];
  const isInCell = (at: number): boolean => {
    for (; quote >= 0 && quote < at; quote = base.indexOf('"', quote + 1)) isQuoted = !isQuoted;
    return isQuoted;
  };
  for (let [a, b] = [0, 0]; a < earlier.length && b < later.length;) {
    const [one, other] = [earlier[a]!, later[b]!];
    const start = linesOn(base, Math.max(one.start, other.start), 2 * CONTEXT_LINES);
    const end = linesBack(base, Math.min(one.end, other.end), 2 * CONTEXT_LINES);
    if (start < end && !isInCell(start) && !isInCell(end))
      hidden.push({ start, end, shifts: { base: 0, earlier: one.shift, later: other.shift } });
    if (one.end <= other.end) a++;
    else b++;
  }
  return hidden;
}

function linesOn(text: string, from: number, count: number): number {
  let at = from;
  for (let left = count; left > 0 && at < text.length; left--)
    at = text.indexOf('\n', at) + 1 || text.length;
  return at;
}

function linesBack(text: string, from: number, count: number): number {
  let at = from;
  for (let left = count; left > 0 && at > 0; left--)
    at = at === 1 ? 0 : text.lastIndexOf('\n', at - 2) + 1;
  return at;
}
