/** Falls back on the plain merge by lines if a finer merge has put something into a wrong place. */
import { MERGE_RULES } from '../../core/model/op.js';
import { diffByLine } from '../diff/lines.js';
import { hasGarbledAnswer } from './check/checkAnswers.js';
import { checkMerge } from './check/checkMerge.js';
import { isMisplaced } from './check/checkPlaces.js';
import { MERGE_SIDES, type TextMergeResult } from './common/merged.js';
import { isProse } from './common/units.js';
import { mergeRegions } from './lines/mergeText.js';
import { asOneConflict, type MergeReview } from './mergeByUnits.js';
import { mergeUntouching } from './mergeUntouching.js';
import { LineComparison } from './outline/comparison.js';

/** In a merge with a conflict, only the answers are checked, because somebody will look at it. */
export const withPlacesChecked: MergeReview = (comparison, merged) => {
  const { path, texts, rules, regions, isContested } = comparison;
  if (rules < MERGE_RULES.placed) return merged;
  if (merged.clashes.length > 0) return withAnswersChecked(comparison, merged);
  const isPlain = !regions.some(isContested) && mergeRegions(comparison).text === merged.text;
  if (isPlain || !isMisplaced(comparison, merged.text)) return merged;
  const added = mergeIfOnlyAdded(comparison);
  if (added !== null) return added;
  const asLines = isProse(path) ? new LineComparison('file', texts, rules) : comparison;
  const plain = mergeUntouching(asLines, 'narrow');
  const isSafe = plain.clashes.length > 0 || !isMisplaced(comparison, plain.text);
  return isSafe ? plain : asOneConflict(comparison);
};

function withAnswersChecked(comparison: LineComparison, merged: TextMergeResult): TextMergeResult {
  const isChecked = comparison.rules >= MERGE_RULES.answers && isProse(comparison.path);
  if (!isChecked || !hasGarbledAnswer(comparison, merged)) return merged;
  const byLines = mergeRegions(comparison, comparison.isContested);
  const isSafe = byLines.clashes.length > 0 && !hasGarbledAnswer(comparison, byLines);
  return isSafe ? byLines : asOneConflict(comparison);
}

/** If both sides have only added lines, these can all stay in place, also where they touch. */
function mergeIfOnlyAdded(comparison: LineComparison): TextMergeResult | null {
  const { texts } = comparison;
  const edits = MERGE_SIDES.flatMap((side) => diffByLine(texts.base, texts[side]).edits);
  if (edits.some(({ aStart, aEnd }) => aStart < aEnd)) return null;
  const merged = mergeRegions(comparison);
  const isWhole = merged.clashes.length === 0 && checkMerge(comparison, merged).length === 0;
  return isWhole && !isMisplaced(comparison, merged.text) ? merged : null;
}
