/**
 * The rules of the marks 1 to 3. Stored history names them, so their results must never change,
 * not even the wrong ones. This folder has all that differs from today's rules. The readers and
 * writers are shared, and `test/crdt/merge/frozen.test.ts` fails if a change there alters a result.
 */
import { MERGE_RULES } from '../../../core/model/op.js';
import { withFinalNewline } from '../../diff/lines.js';
import { keyOf } from '../blocks/likeness.js';
import { mergeDocument } from '../blocks/mergeDocument.js';
import { mergeMarkdownTables } from '../blocks/mergeEmbedded.js';
import { isIni } from '../outline/syntax.js';
import {
  mapVersions,
  withMergedEnding,
  type TextMerge,
  type TextMergeResult,
  type ThreeWay,
  trivialMerge,
} from '../common/merged.js';
import { isValidData, mergeData } from '../data/mergeData.js';
import { mergeFrontMatter } from '../data/mergeFrontMatter.js';
import { withoutRepeats } from '../lines/repeats.js';
import { isProse } from '../common/units.js';
import type { RowMatcher } from '../tables/matchTables.js';
import { mergeCsv } from '../tables/mergeTable.js';
import { isCsv } from '../tables/readCsv.js';
import { alignAsSets } from './alignItems.js';
import { matchSimilarBlocks } from './matchBlocks.js';
import { mergeFrozenText } from './mergeText.js';

export function mergeByFrozenRules(
  path: string,
  texts: ThreeWay<string>,
  rules: number,
): TextMergeResult {
  const { earlier, later } = texts;
  const bySentences = rules >= MERGE_RULES.sentences;
  const mergeBody: TextMerge =
    rules >= MERGE_RULES.structure
      ? (...versions) => mergeStructure(...versions, bySentences)
      : mergeFrozenText;
  const data = mergeSets(path, texts) ?? mergeFrontMatter(path, texts, mergeBody, mergeSets);
  if (data !== null) return data;
  const merged = mergeBody(path, texts);
  const isBroken = !isValidData(path, merged.text) && isValidData(path, later);
  // If both versions parse, the result must parse, too.
  if (!isBroken || !isValidData(path, earlier)) return merged;
  return { text: later, clashes: [{ range: [0, later.length], lost: earlier }] };
}

/** `bySentences` adds the rules of `MERGE_RULES.sentences`. */
function mergeStructure(
  path: string,
  saved: ThreeWay<string>,
  bySentences: boolean,
): TextMergeResult {
  const merge = isCsv(path) ? mergeRows : isProse(path) || isIni(path) ? mergeNote : null;
  const texts = mapVersions(saved, withFinalNewline);
  const merged = trivialMerge(saved) ? null : merge?.(texts, path, bySentences);
  if (!merged) return mergeFrozenText(path, saved);
  const isChecked = bySentences && isProse(path);
  return withMergedEnding(isChecked ? withoutRepeats(merged, texts, () => true) : merged, saved);
}

function mergeSets(...versions: Parameters<TextMerge>): TextMergeResult | null {
  return mergeData(...versions, MERGE_RULES.units, alignAsSets);
}

const pairSimilarRows: RowMatcher = (pairs, base, side, share) => {
  pairs.addSimilar(base, side, (a, b) => (share(a, b) > 0.5 ? share(a, b) : 0));
};

function mergeRows(texts: ThreeWay<string>): TextMergeResult | null {
  return mergeCsv(texts, pairSimilarRows);
}

function mergeNote(texts: ThreeWay<string>, path: string, bySentences: boolean): TextMergeResult {
  return mergeDocument(texts, path, {
    matchBlocks: matchSimilarBlocks,
    keysOfAdditions: () => keyOf,
    mergeEmbedded: (aligned) => mergeMarkdownTables(aligned, pairSimilarRows),
    mergeByLines: (versions) => mergeFrozenText(path, versions, bySentences),
    mergeBlockText: mergeFrozenText,
  });
}
