/** Merges two versions of a text file with the method for its format. */
import { MERGE_RULES } from '../../core/model/op.js';
import type { TextMerge, TextMergeResult } from './common/merged.js';
import { isValidData, mergeData } from './data/mergeData.js';
import { mergeFrontMatter } from './data/mergeFrontMatter.js';
import { mergeStructure } from './mergeStructure.js';
import { mergeText } from './lines/mergeText.js';

/**
 * Merges two versions with the common version `base`. The path determines the format. In a conflict
 * the result has the text of `later`. This is a pure function, so all devices get the same result.
 * Stored history names older `rules`, and their results must never change.
 */
export function mergeFile(
  path: string,
  base: string,
  earlier: string,
  later: string,
  rules: number = MERGE_RULES.checked,
): TextMergeResult {
  const bySentences = rules >= MERGE_RULES.sentences;
  const mergeBody: TextMerge =
    rules >= MERGE_RULES.structure
      ? (...versions) => mergeStructure(...versions, bySentences)
      : mergeText;
  const data =
    mergeData(path, base, earlier, later) ??
    mergeFrontMatter(path, base, earlier, later, mergeBody);
  if (data !== null) return data;
  const merged = mergeBody(path, base, earlier, later);
  const isBroken = !isValidData(path, merged.text) && isValidData(path, later);
  // If both versions parse, the result must parse, too.
  if (!isBroken || !isValidData(path, earlier)) return merged;
  return { text: later, clashes: [{ range: [0, later.length], lost: earlier }] };
}
