/**
 * Hides the untouched parts of a long text from the merges by blocks, cells and values, which take
 * kilobytes of memory for each line. Each part returns below the lines that were above it.
 */
import { lowerBound } from '../../core/collections.js';
import {
  applyTextReplacements,
  mapVersions,
  shiftClashes,
  type TextMergeResult,
  type TextReplacement,
  type ThreeWay,
} from './common/merged.js';
import { isCsv } from './tables/readCsv.js';
import type { LineComparison } from './outline/comparison.js';
import type { Outline } from './outline/outline.js';
import { isBlank } from './outline/syntax.js';

/** Texts with up to this many lines merge whole. */
const WHOLE_LINES_MAX = 5_000;
/** This many lines stay around each change, and above each hidden part. */
const CONTEXT_LINES = 16;

type Part = readonly [start: number, end: number];

/** Calls `merge` with the whole texts if the abridged ones don't do. */
export function mergeAbridged<Result extends TextMergeResult | null>(
  comparison: LineComparison,
  merge: (texts: ThreeWay<string>) => Result,
): Result | TextMergeResult {
  const { versions, changes, texts } = comparison;
  const parts = versions.base.lines.length > WHOLE_LINES_MAX ? untouchedParts(comparison) : [];
  if (parts.length === 0) return merge(texts);
  const abridged = mapVersions(versions, (version, name) => {
    let [text, done] = ['', 0];
    for (const [start, end] of parts) {
      const at = name === 'base' ? start : changes[name].placeOf(start);
      text += version.slice(done, at);
      done = at + end - start;
    }
    return text + version.slice(done);
  });
  const merged = merge(abridged);
  return (merged && withParts(merged, versions.base, parts)) ?? merge(texts);
}

/** Runs of whole siblings, such as sections, rows or elements, each followed by another sibling. */
function untouchedParts({ path, regions, versions: { base } }: LineComparison): readonly Part[] {
  const { lines } = base;
  const isTable = isCsv(path);
  let quotes = 0;
  const levels = Int32Array.from(lines, (line, at) => {
    if (!isTable) return isBlank(line) ? 2 ** 30 : base.costOfCut(at);
    // A line can begin within a quoted cell.
    const level = quotes % 2;
    quotes += line.split('"').length - 1;
    return level;
  });
  const parts: Part[] = [];
  for (let next = 0; next <= regions.length; next += 1) {
    const to = (regions[next]?.base[0] ?? lines.length) - CONTEXT_LINES;
    for (
      let start = (regions[next - 1]?.base[1] ?? 0) + 2 * CONTEXT_LINES;
      start < to;
      start += 1
    ) {
      let end = start;
      for (let at = start; at < to && levels[at]! >= levels[start]!; at += 1)
        if (levels[at] === levels[start]) end = at;
      if (end - start < CONTEXT_LINES) continue;
      parts.push([start, end]);
      start = end + CONTEXT_LINES;
    }
  }
  return parts;
}

/** Null if the place of a part is unclear, or is within a conflict. */
function withParts(
  { text, clashes }: TextMergeResult,
  base: Outline,
  parts: readonly Part[],
): TextMergeResult | null {
  const insertions: TextReplacement[] = [];
  const shifts = [0];
  for (const [start, end] of parts) {
    const above = base.slice(start - CONTEXT_LINES, start);
    const joint = above + base.slice(end, end + 1);
    const found = text.indexOf(joint);
    const at = found + above.length;
    if (found < 0 || text.includes(joint, found + 1) || at <= (insertions.at(-1)?.range[0] ?? 0))
      return null;
    insertions.push({ range: [at, at], by: base.slice(start, end) });
    shifts.push(shifts.at(-1)! + insertions.at(-1)!.by.length);
  }
  const shiftAt = (place: number): number =>
    shifts[lowerBound(insertions.length, (at) => insertions[at]!.range[0] <= place)]!;
  if (clashes.some(({ range }) => shiftAt(range[0]) !== shiftAt(range[1]))) return null;
  return {
    text: applyTextReplacements(text, insertions),
    clashes: clashes.flatMap((clash) => shiftClashes([clash], shiftAt(clash.range[0]))),
  };
}
