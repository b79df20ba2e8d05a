/**
 * Merges files in which each line is a record, so that the lines which both sides add all stay. A
 * missing record does more harm than a doubled one. Where two seem to clash, that is only listed.
 */
import { MERGE_RULES } from '../../core/model/op.js';
import { withFinalNewline } from '../diff/lines.js';
import type { ListFormat } from './cautious/fileKinds.js';
import { withNamesakesAsConflicts, withNamesakesListed } from './cautious/listEntries.js';
import {
  mapVersions,
  winningSide,
  withMergedEnding,
  type Clash,
  type TextMergeResult,
  type ThreeWay,
} from './common/merged.js';
import { mergeByUnits } from './mergeByUnits.js';
import { LineComparison } from './outline/comparison.js';

/** Two records with one name at different places are a conflict as in any list. */
export function mergeRecordLines(
  path: string,
  saved: ThreeWay<string>,
  format: ListFormat,
): TextMergeResult {
  const texts = mapVersions(saved, withFinalNewline);
  const byUnits = mergeByUnits(path, texts, MERGE_RULES.checked);
  const merged =
    byUnits.clashes.length === 0
      ? byUnits
      : (withAllAdditions(new LineComparison(path, texts)) ?? byUnits);
  const listed = withNamesakesListed(merged, texts, format);
  const isDone = format === leadingName || (listed === null && merged.text.endsWith('\n'));
  const named = isDone
    ? (listed ?? merged)
    : withNamesakesAsConflicts(listed ?? merged, texts, format);
  return withMergedEnding(named, saved);
}

/** In a file of unknown kind, the first word names a line, unless the line records a time. */
export function leadingName(line: string): readonly string[] {
  return /(?:^|[\sT[])\d\d?:\d\d/.test(line) ? [] : (/^\p{L}[^\s=:,;]*/u.exec(line) ?? []);
}

/** Checks that the end of the text is the only place at which changes meet, and both added lines there. */
export function meetsOnlyAtEnd(path: string, saved: ThreeWay<string>): boolean {
  const comparison = new LineComparison(path, mapVersions(saved, withFinalNewline));
  const contested = comparison.regions.filter(comparison.isContested);
  return contested[0]?.base[0] === comparison.versions.base.lines.length;
}

const REASON = 'both added lines here, which may not fit together; the file has them all';

/** For additions that fail the check, as two lines with one key do. Null if a side did more than add. */
function withAllAdditions(comparison: LineComparison): TextMergeResult | null {
  const { changes, regions, versions, isContested } = comparison;
  if (changes.earlier.removed.size + changes.later.removed.size > 0) return null;
  const clashes: Clash[] = [];
  let [text, done] = ['', 0];
  for (const region of regions) {
    const added = comparison.textsIn(region);
    const { earlier, later } = added;
    text += versions.base.slice(done, region.base[0]);
    [, done] = region.base;
    const start = text.length;
    text += isContested(region) ? later + earlier : added[winningSide(added)];
    if (!isContested(region)) continue;
    const range = [start, text.length] as const;
    clashes.push({ range, lost: earlier, keptOnly: later, keptSide: 'later', reason: REASON });
  }
  return clashes.length === 0 ? null : { text: text + versions.base.slice(done), clashes };
}
