/** Chooses how two versions of a text file merge: by the rules of their mark, and the kind of file. */
import { MERGE_RULES } from '../../core/model/op.js';
import { alignRecords } from './cautious/alignRecords.js';
import { isNote, listFormatOf } from './cautious/fileKinds.js';
import { withNamesakesAsConflicts } from './cautious/listEntries.js';
import { mergeUntouching } from './mergeUntouching.js';
import { trivialMerge, type TextMergeResult, type ThreeWay } from './common/merged.js';
import { isProse } from './common/units.js';
import { dataNameOf } from './data/mergeData.js';
import { mergeFrontMatter } from './data/mergeFrontMatter.js';
import { mergeByFrozenRules } from './frozen/mergeFile.js';
import { mergeBody, mergeByUnits, mergeValues } from './mergeByUnits.js';

/**
 * Merges two versions with their common version. The path determines the format. In a conflict
 * the result has the text of `later`. This is a pure function, so all devices get the same result.
 * Stored history names its `rules`, and their results must never change.
 */
export function mergeFile(
  path: string,
  texts: ThreeWay<string>,
  rules: number = MERGE_RULES.cautious,
): TextMergeResult {
  if (rules < MERGE_RULES.checked) return mergeByFrozenRules(path, texts, rules);
  if (rules < MERGE_RULES.cautious) return mergeByUnits(path, texts);
  const trivial = trivialMerge(texts);
  if (trivial !== null) return trivial;
  const list = listFormatOf(path, texts);
  if (list !== undefined) return withNamesakesAsConflicts(mergeByUnits(path, texts), texts, list);
  if (isNote(path)) return mergeByUnits(path, texts);
  // `CMakeLists.txt` and the like must not be read as prose.
  const name = dataNameOf(isProse(path) ? 'file' : path, texts);
  return (
    mergeRecords(name, texts) ??
    mergeFrontMatter(name, texts, mergeLines, mergeRecords) ??
    mergeLines(name, texts)
  );
}

function mergeRecords(path: string, texts: ThreeWay<string>): TextMergeResult | null {
  return mergeValues(path, texts, alignRecords, mergeUntouching);
}

function mergeLines(path: string, texts: ThreeWay<string>): TextMergeResult {
  return mergeBody(path, texts, mergeUntouching);
}
