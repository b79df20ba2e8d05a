/**
 * Merges a file with `merge=union` in `.gitattributes`. It merges like a log, except that the lines
 * which both sides have added at one place stay once, as in Git.
 */
import { MERGE_RULES } from '../../core/model/op.js';
import { diffByLine, linesOf, withFinalNewline } from '../diff/lines.js';
import { diffStringLists } from '../diff/myers.js';
import { keepsSyntax } from './check/checkMerge.js';
import {
  mapVersions,
  trivialMerge,
  withMergedEnding,
  type TextMergeResult,
  type ThreeWay,
} from './common/merged.js';
import { joinEditsAcross, regionsOf } from './common/regions.js';
import { dataNameOf } from './data/mergeData.js';
import { mergeByUnits } from './mergeByUnits.js';
import { mergeLog } from './mergeLog.js';
import { LineComparison } from './outline/comparison.js';
import { isBlank } from './outline/syntax.js';

/** Between lines that differ, Git keeps up to this many equal lines with both additions. */
const REPEATED_LINES_MAX = 3;

/** Null if the ordinary merge is right. `byCharacters` is as for `mergeLog`. */
export function mergeUnion(
  path: string,
  saved: ThreeWay<string>,
  byCharacters?: string,
): TextMergeResult | null {
  const trivial = trivialMerge(saved);
  if (trivial !== null) return trivial;
  const texts = mapVersions(saved, withFinalNewline);
  const base = withSharedLines(texts);
  if (base === texts.base) return mergeLog(path, saved, byCharacters);
  const apart = { ...texts, base };
  const merged =
    trivialMerge(apart) ?? mergeLog(path, apart) ?? mergeByUnits(path, apart, MERGE_RULES.checked);
  // Two new blocks may share only their last line, which each of them needs.
  const comparison = new LineComparison(dataNameOf(path, saved), texts);
  if (merged.clashes.length === 0 && keepsSyntax(comparison, merged.text))
    return withMergedEnding(merged, saved);
  const ordinary = mergeByUnits(path, saved, MERGE_RULES.checked);
  return ordinary.clashes.length === 0 ? ordinary : mergeLog(path, saved, byCharacters);
}

/** The base with the lines that both sides have added at one place, so that neither side adds them. */
function withSharedLines(texts: ThreeWay<string>): string {
  const lines = mapVersions(texts, (text) => [...linesOf(text)]);
  const editsOf = (side: string) => diffByLine(texts.base, side).edits;
  let [text, done] = ['', 0];
  for (const region of regionsOf(editsOf(texts.earlier), editsOf(texts.later))) {
    const place = mapVersions(lines, (all, name) => all.slice(...region[name]));
    text += lines.base.slice(done, region.base[0]).join('') + sharedAt(place).join('');
    [, done] = region.base;
  }
  return text + lines.base.slice(done).join('');
}

function sharedAt({ base, earlier, later }: ThreeWay<readonly string[]>): readonly string[] {
  const edits = joinEditsAcross(
    diffStringLists(earlier, later),
    (from, to) => to - from <= REPEATED_LINES_MAX,
  );
  if (edits.length === 0) return earlier;
  const runs = [0, ...edits.map(({ aEnd }) => aEnd)].map((start, at) =>
    earlier.slice(start, edits[at]?.aStart),
  );
  const shared = new Set(runs.flat());
  // Without its blank line, a new paragraph would become part of the other one.
  if ([...shared].every(isBlank)) return base;
  const [above = [], ...below] = runs;
  return [...above, ...base.filter((line) => !shared.has(line)), ...below.flat()];
}
