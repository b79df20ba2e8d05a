/** Chooses how two versions of a text file merge: by the rules of their mark, and the kind of file. */
import { MERGE_RULES } from '../../core/model/op.js';
import { alignRecords } from './cautious/alignRecords.js';
import { isNote, listFormatOf } from './cautious/fileKinds.js';
import { withNamesakesAsConflicts } from './cautious/listEntries.js';
import { mergeUntouching } from './mergeUntouching.js';
import { trivialMerge, type TextMerge, type TextMergeResult } from './common/merged.js';
import { isProse } from './common/units.js';
import { dataNameOf } from './data/mergeData.js';
import { mergeFrontMatter } from './data/mergeFrontMatter.js';
import { mergeByFrozenRules } from './frozen/mergeFile.js';
import { mergeBody, mergeByUnits, mergeValues } from './mergeByUnits.js';

/**
 * Merges two versions with the common version `base`. The path determines the format. In a conflict
 * the result has the text of `later`. This is a pure function, so all devices get the same result.
 * Stored history names its `rules`, and their results must never change.
 */
export function mergeFile(
  path: string,
  base: string,
  earlier: string,
  later: string,
  rules: number = MERGE_RULES.cautious,
): TextMergeResult {
  if (rules < MERGE_RULES.checked) return mergeByFrozenRules(path, base, earlier, later, rules);
  if (rules < MERGE_RULES.cautious) return mergeByUnits(path, base, earlier, later);
  const trivial = trivialMerge(base, earlier, later);
  if (trivial !== null) return trivial;
  const texts = { base, earlier, later };
  const list = listFormatOf(path, texts);
  if (list !== undefined)
    return withNamesakesAsConflicts(mergeByUnits(path, base, earlier, later), texts, list);
  if (isNote(path)) return mergeByUnits(path, base, earlier, later);
  // `CMakeLists.txt` and the like must not be read as prose.
  const name = dataNameOf(isProse(path) ? 'file' : path, texts);
  const versions = [name, base, earlier, later] as const;
  return (
    mergeRecords(...versions) ??
    mergeFrontMatter(...versions, mergeLines, mergeRecords) ??
    mergeLines(...versions)
  );
}

function mergeRecords(...versions: Parameters<TextMerge>): TextMergeResult | null {
  return mergeValues(...versions, alignRecords, mergeUntouching);
}

function mergeLines(...versions: Parameters<TextMerge>): TextMergeResult {
  return mergeBody(...versions, mergeUntouching);
}
