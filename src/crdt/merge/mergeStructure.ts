/** Merges a text by its smallest units: cells, blocks and sentences, or else lines. */
import type { DiffEdit } from '../diff/myers.js';
import { keysOfAdditions, matchBlocks } from './blocks/matchBlocks.js';
import { mergeDocument } from './blocks/mergeDocument.js';
import { mergeFencedData, mergeMarkdownTables } from './blocks/mergeEmbedded.js';
import {
  mapVersions,
  MERGE_SIDES,
  otherSide,
  trivialMerge,
  type TextMergeResult,
  type ThreeWay,
} from './common/merged.js';
import { mergeText } from './lines/mergeText.js';
import type { LineSpan, Region } from './common/regions.js';
import { withoutRepeats } from './lines/repeats.js';
import {
  collapseWhitespace,
  countShared,
  isProse,
  isSentence,
  splitIntoMergeUnits,
} from './common/units.js';
import { mergeAbridged } from './abridge.js';
import type { LineComparison } from './outline/comparison.js';
import { hasWords, isBlank, isIni, wordingOf } from './outline/syntax.js';
import { mergeCsv } from './tables/mergeTable.js';
import { isCsv } from './tables/readCsv.js';
import { isLineOfDashes } from './tables/readMarkdownTable.js';

/** The headings of a CSV file may be below a title. */
const CSV_HEAD_LINES = 16;

/** Checks that no changes touch, and that a plain merge by lines can't misplace or double a unit. */
export function isPlainMerge(comparison: LineComparison): boolean {
  const { regions, isContested } = comparison;
  return !regions.some(isContested) && !isRearranged(comparison) && !mayDoubleSentence(comparison);
}

export function mergeStructure(comparison: LineComparison): TextMergeResult {
  const { path, texts, versions } = comparison;
  if (isCsv(path)) return mergeAbridged(comparison, mergeCsv) ?? mergeText(comparison);
  const isDocument = (isProse(path) || isIni(path)) && needsBlocks(comparison);
  const merged = isDocument
    ? mergeAbridged(comparison, (abridged) => mergeByBlocks(abridged, comparison))
    : mergeText(comparison);
  if (!mayDoubleSentence(comparison)) return merged;
  // A whole line that appears twice may be part of two new entries.
  return withoutRepeats(merged, texts, (sentence) =>
    Object.values(versions).some((version) => version.count(sentence) === 0),
  );
}

function mergeByBlocks(texts: ThreeWay<string>, comparison: LineComparison): TextMergeResult {
  const { path, rules } = comparison;
  const mergeByLines = (versions: ThreeWay<string>): TextMergeResult =>
    mergeText(comparison.withTexts(versions));
  return mergeDocument(texts, path, {
    matchBlocks: (base, side) => matchBlocks(base, side, comparison.versions.base.syntax),
    keysOfAdditions: (added) => keysOfAdditions(added, comparison.versions.base),
    mergeEmbedded: (aligned) => [
      ...mergeMarkdownTables(aligned),
      ...mergeFencedData(aligned, rules),
    ],
    mergeByLines,
    mergeBlockText: (_, versions) => trivialMerge(versions) ?? mergeByLines(versions),
  });
}

/**
 * Checks whether a side has moved a line or changed columns, or has changed a parent while the sides'
 * changes meet. A plain merge may then put a change into the wrong place, even if it is clean.
 */
function isRearranged(comparison: LineComparison): boolean {
  const {
    changes,
    versions: { base },
  } = comparison;
  const areNear = haveNeighbouringChanges(comparison);
  return MERGE_SIDES.some((side) => {
    const { removed, added, side: own } = changes[side];
    const places = new Map(Array.from(added, ([at, edit]) => [wordingOf(own.lines[at]!), edit]));
    return [...removed].some(([at, edit]) => {
      const line = base.lines[at]!;
      if (!hasWords(line)) return false;
      // If the other side changed the line too, it may have moved it as well.
      const isDisputed = edit.bStart === edit.bEnd && changes[otherSide(side)].removed.has(at);
      const mayNameColumns = isCsv(comparison.path)
        ? at < CSV_HEAD_LINES
        : isLineOfDashes(base.lines[at + 1] ?? '');
      const isMoved = (places.get(wordingOf(line)) ?? edit) !== edit;
      const isParent =
        base.rankOf(at) < base.rankOf(at + (isBlank(base.lines[at + 1]) ? 2 : 1)) ||
        line.endsWith(':\n');
      return isMoved || (isParent && areNear) || isDisputed || mayNameColumns;
    });
  });
}

/** Checks for changes of the two sides with at most blank lines between them. */
function haveNeighbouringChanges({ changes, versions: { base } }: LineComparison): boolean {
  const reach = ({ aStart, aEnd }: DiffEdit): LineSpan => {
    while (aEnd < base.lines.length && isBlank(base.lines[aEnd])) aEnd += 1;
    return [aStart, aEnd];
  };
  return MERGE_SIDES.some((side) =>
    changes[side].edits.some((edit) => changes[otherSide(side)].editsIn(reach(edit)).length > 0),
  );
}

/** The blocks of a long text are costly, and change nothing in mere additions or edits in place. */
function needsBlocks(comparison: LineComparison): boolean {
  const { versions, regions, isContested } = comparison;
  const isSimple = (region: Region): boolean => {
    const { base, earlier, later } = mapVersions(region, ([start, end]) => end - start);
    if (versions.base.isFenced(region.base[0])) return false;
    if (base === 0 || !isContested(region)) return true;
    return base === earlier && base === later && !versions.base.slice(...region.base).includes('|');
  };
  return !regions.every(isSimple) || isRearranged(comparison);
}

/** Checks for a sentence in the changed lines of both sides. No other sentence can double. */
function mayDoubleSentence({ path, changes }: LineComparison): boolean {
  if (!isProse(path)) return false;
  const [one, other] = MERGE_SIDES.map((side) =>
    splitIntoMergeUnits(changes[side].addedLines, true).filter(isSentence).map(collapseWhitespace),
  );
  return countShared(one!, other!) > 0;
}
