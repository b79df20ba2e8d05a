/** Merges two versions of a text file with the method for its format. */
import type { TextMergeResult } from './merged.js';
import { isValidData, mergeData } from './mergeData.js';
import { mergeFrontMatter } from './mergeFrontMatter.js';
import { mergeText } from './mergeText.js';

/**
 * Merges two versions with the common version `base`. The path determines the format. In a conflict
 * the result has the text of `later`. This is a pure function, so all devices get the same result.
 */
export function mergeFile(
  path: string,
  base: string,
  earlier: string,
  later: string,
): TextMergeResult {
  const data =
    mergeData(path, base, earlier, later) ?? mergeFrontMatter(path, base, earlier, later);
  if (data !== null) return data;
  const merged = mergeText(path, base, earlier, later);
  const isBroken = !isValidData(path, merged.text) && isValidData(path, later);
  // If both versions parse, the result must parse, too.
  if (!isBroken || !isValidData(path, earlier)) return merged;
  return { text: later, clashes: [{ range: [0, later.length], lost: earlier }] };
}
