/**
 * Merges code and settings by lines, as Git does: changes that touch are a conflict. In settings,
 * so are two new entries with one name, and an edit of a block that the other side has renamed.
 */
import { diffByLine } from '../diff/lines.js';
import { checkMerge } from './check/checkMerge.js';
import { faultOf, type MergeFault } from './check/fault.js';
import { joinEncoded } from './common/encoded.js';
import { mapVersions, type TextMergeResult } from './common/merged.js';
import { regionsOf, type LineSpan } from './common/regions.js';
import { mergeLines } from './data/mergeData.js';
import { asOneConflict, mergeAndCheck } from './mergeByUnits.js';
import { isPlainMerge } from './mergeStructure.js';
import { LineChanges, type LineComparison } from './outline/comparison.js';
import { Outline } from './outline/outline.js';
import { ConflictingRegions, type ConflictWidth } from './cautious/conflictingRegions.js';
import { isSettingsFile } from './cautious/fileKinds.js';

/**
 * `known` are the faults of an earlier attempt by values. The lines that caused them conflict.
 * Conflicts are `narrow` only if the file is whole with either side of them.
 */
export function mergeUntouching(
  comparison: LineComparison,
  width: ConflictWidth,
  known: readonly MergeFault[] = [],
): TextMergeResult {
  const { regions, path, isContested } = comparison;
  const conflicts = new ConflictingRegions(comparison);
  if (isSettingsFile(path)) {
    conflicts.addNamesakes();
    conflicts.addEditsOfRenamedBlocks();
  }
  const contested = [...regions.keys()].filter((at) => isContested(regions[at]!));
  if (conflicts.isEmpty && known.length === 0 && contested.length > 0) {
    const agreed = mergeAgreedWithGit(comparison);
    if (agreed !== null) return agreed;
  }
  for (const at of contested) conflicts.add(at);
  for (const span of touchingInPlainDiff(comparison)) conflicts.addAround(span);
  let faults = known;
  if (faults.length === 0 && width === 'narrow' && !conflicts.isEmpty) {
    const narrow = conflicts.write(width);
    if (narrow.clashes.length > 0 && checkMerge(comparison, narrow).length === 0) return narrow;
  }
  if (faults.length === 0) {
    const merged = conflicts.write();
    faults = checkMerge(comparison, merged);
    if (faults.length === 0 && conflicts.isEmpty) faults = hiddenMoves(comparison, merged.text);
    if (faults.length === 0) return merged;
  }
  const suspects = [...regions.keys()].filter((at) => {
    const { base, earlier, later } = comparison.textsIn(regions[at]!);
    return faults.some((fault) => fault(base + earlier + later));
  });
  if (suspects.length === 0 || suspects.length === regions.length) return asOneConflict(comparison);
  conflicts.link(suspects);
  const coarser = conflicts.write();
  const isRepaired = coarser.clashes.length > 0 && checkMerge(comparison, coarser).length === 0;
  return isRepaired ? coarser : asOneConflict(comparison);
}

/**
 * The comparison keeps entries whole, so its changes may touch where those of the shortest diff
 * don't. Then Git's result counts, if the merge by units arrives at it, too.
 */
function mergeAgreedWithGit(comparison: LineComparison): TextMergeResult | null {
  const text = mergeLines(comparison.texts);
  const merged = text === null ? null : mergeAndCheck(comparison);
  return merged?.text === text && merged.clashes.length === 0 ? merged : null;
}

/**
 * Finds the lines that the merge by units, which follows moves, would put elsewhere or leave out.
 * Without a conflict, a block that one side deleted would come back because the other side moved it.
 */
function hiddenMoves(comparison: LineComparison, text: string): readonly MergeFault[] {
  if (isPlainMerge(comparison)) return [];
  const { syntax } = comparison.versions.base;
  const followed = new Outline(mergeAndCheck(comparison).text, syntax);
  const { removedLines, addedLines } = new LineChanges(new Outline(text, syntax), followed);
  const fault = faultOf([...removedLines, ...addedLines].map((line) => line.trim()));
  return fault === null ? [] : [fault];
}

/**
 * Among equal lines, an insertion or a deletion fits at several places. The comparison chooses one
 * by the text's structure, and Git takes the last. So changes may touch only for Git.
 */
function touchingInPlainDiff({ texts, isContested }: LineComparison): readonly LineSpan[] {
  const { base, earlier, later } = mapVersions(texts, joinEncoded);
  const regions = regionsOf(diffByLine(base, earlier).edits, diffByLine(base, later).edits);
  return [...regions].filter(isContested).map((region) => region.base);
}
