/**
 * The check after every merge. It sees only the three versions and the result, so it holds
 * whichever rules made that result.
 */
import { withFinalNewline } from '../../diff/lines.js';
import { applyTextReplacements, type TextMergeResult } from '../common/merged.js';
import type { LineComparison } from '../outline/comparison.js';
import { Outline } from '../outline/outline.js';
import { labelsDefinedBy } from '../outline/syntax.js';
import { isCsv } from '../tables/readCsv.js';
import { miscountedLines, miscountedWords } from './counts.js';
import type { MergeFault } from './fault.js';
import { doubledLabels } from './labels.js';
import { brokenData, brokenNesting, missingSeparators } from './structure.js';

/**
 * `parsed` says that a parser has read the result, and found the intended keys and values. In a
 * `log`, keys such as `ERROR:` may repeat, and a comma at the end of a line needs no successor.
 */
export function checkMerge(
  comparison: LineComparison,
  merged: TextMergeResult,
  kind: 'text' | 'parsed' | 'log' = 'text',
): readonly MergeFault[] {
  const { path, versions } = comparison;
  const { text, clashes } = merged;
  const result = new Outline(withFinalNewline(text), versions.base.syntax);
  const faults = [miscountedWords(comparison, result, clashes)];
  if (kind !== 'parsed') {
    // The file must also be whole if somebody decides for the other versions.
    const decided = applyTextReplacements(
      text,
      clashes.map(({ range, lost }) => ({ range, by: lost })),
    );
    for (const each of new Set([text, decided]))
      faults.push(brokenNesting(comparison, each), brokenData(comparison, each));
    faults.push(miscountedLines(comparison, result, clashes));
    if (kind === 'log') faults.push(doubledLabels(comparison, result, labelsDefinedBy));
    else if (!isCsv(path))
      faults.push(doubledLabels(comparison, result), missingSeparators(comparison, result));
  }
  return faults.filter((fault) => fault !== null);
}
