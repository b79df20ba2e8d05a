/** Merges two versions of a text file, by the finest method whose result passes the check. */
import { MERGE_RULES, NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { withFinalNewline } from '../diff/lines.js';
import { withHeadingsShared } from './blocks/shareHeadings.js';
import { isNote } from './cautious/fileKinds.js';
import { checkMerge } from './check/checkMerge.js';
import type { MergeFault } from './check/fault.js';
import {
  mapVersions,
  trivialMerge,
  withMergedEnding,
  type TextMerge,
  type ThreeWay,
  type TextMergeResult,
} from './common/merged.js';
import type { ItemAligner } from './data/alignItems.js';
import {
  dataNameOf,
  exceededDataLimit,
  isDataFile,
  isJsonFile,
  mergeData,
} from './data/mergeData.js';
import { mergeFrontMatter, mergePartlyFenced } from './data/mergeFrontMatter.js';
import { mergeRegions } from './lines/mergeText.js';
import type { Region } from './common/regions.js';
import { isPlainMerge, mergeStructure } from './mergeStructure.js';
import { mergeAbridged } from './abridge.js';
import { LineComparison } from './outline/comparison.js';

/** Accepts a merged text, or replaces it with a safer merge. */
export type MergeReview = (comparison: LineComparison, merged: TextMergeResult) => TextMergeResult;

const acceptMerge: MergeReview = (_, merged) => merged;

/**
 * Notes and lists merge in this way, and so did all files under `MERGE_RULES.checked`. It also suits
 * repeating an edit, where a change on the next line must not get in the way. Merges of stored
 * history must name their `rules`.
 */
export function mergeByUnits(
  path: string,
  texts: ThreeWay<string>,
  rules: number = NEWEST_MERGE_RULES,
  review = acceptMerge,
): TextMergeResult {
  const trivial = trivialMerge(texts);
  if (trivial !== null) return trivial;
  const name = dataNameOf(path, texts);
  const hasNoteRules = rules >= MERGE_RULES.frontMatter && isNote(name);
  const merge = hasNoteRules ? mergeAroundHeadings : mergeAndCheck;
  const asText: TextMerge = (named, parts) =>
    mergeBody(named, parts, rules, (comparison) => review(comparison, merge(comparison)));
  const asValues = (named: string, parts: ThreeWay<string>): TextMergeResult | null =>
    mergeValues(named, parts, rules);
  return (
    asValues(name, texts) ??
    mergeFrontMatter(name, texts, asText, asValues) ??
    (hasNoteRules ? mergePartlyFenced(name, texts, asText) : null) ??
    asText(name, texts)
  );
}

function mergeAroundHeadings(comparison: LineComparison): TextMergeResult {
  const shared = isPlainMerge(comparison) ? null : withHeadingsShared(comparison);
  const merged = shared && mergeBody(comparison.path, shared, comparison.rules);
  return merged && checkMerge(comparison, merged).length === 0 ? merged : mergeAndCheck(comparison);
}

/** Null if the versions are no data, or have to merge by lines. */
export function mergeValues(
  path: string,
  saved: ThreeWay<string>,
  rules: number,
  align?: ItemAligner,
  repair = mergeCoarsely,
  review = acceptMerge,
): TextMergeResult | null {
  if (!isDataFile(path)) return null;
  const comparison = new LineComparison(path, mapVersions(saved, withFinalNewline), rules);
  const merge = (texts: ThreeWay<string>): TextMergeResult | null =>
    mergeData(path, texts, rules, align);
  // In YAML and TOML, a hidden line could change the meaning of the others.
  const merged = isJsonFile(path) ? mergeAbridged(comparison, merge) : merge(comparison.texts);
  if (merged === null) return null;
  const faults = checkMerge(comparison, merged, 'parsed');
  const checked = faults.length === 0 ? review(comparison, merged) : repair(comparison, faults);
  return withMergedEnding(checked, saved);
}

export function mergeBody(
  path: string,
  saved: ThreeWay<string>,
  rules: number,
  merge = mergeAndCheck,
): TextMergeResult {
  const comparison = new LineComparison(path, mapVersions(saved, withFinalNewline), rules);
  const merged = trivialMerge(saved) ?? withMergedEnding(merge(comparison), saved);
  if (merged.clashes.length === 0) return merged;
  const reason = exceededDataLimit(path, saved.later) ?? exceededDataLimit(path, saved.earlier);
  return reason === undefined
    ? merged
    : { ...merged, clashes: merged.clashes.map((clash) => ({ ...clash, reason })) };
}

export function mergeAndCheck(comparison: LineComparison): TextMergeResult {
  if (isPlainMerge(comparison)) {
    const plain = mergeRegions(comparison);
    if (checkMerge(comparison, plain).length === 0) return plain;
  }
  const merged = mergeStructure(comparison);
  const faults = checkMerge(comparison, merged);
  return faults.length === 0 ? merged : mergeCoarsely(comparison, faults);
}

/** Lists more and more of the earlier side's changes as conflicts, until the check passes. */
function mergeCoarsely(comparison: LineComparison, faults: readonly MergeFault[]): TextMergeResult {
  const { regions, isContested } = comparison;
  const isSuspect = (region: Region): boolean => {
    const { base, earlier, later } = comparison.textsIn(region);
    return (
      earlier !== base && earlier !== later && faults.some((fault) => fault(base + earlier + later))
    );
  };
  const steps: readonly ((region: Region) => boolean)[] = [
    (region) => isContested(region) && isSuspect(region),
    isSuspect,
    (region) => isContested(region) || isSuspect(region),
  ];
  for (const isConflict of steps.filter((step) => regions.some(step))) {
    const merged = mergeRegions(comparison, isConflict);
    if (checkMerge(comparison, merged).length === 0) return merged;
  }
  return asOneConflict(comparison);
}

/** The later version, with one conflict from the first changed line to the last. */
export function asOneConflict({
  regions,
  versions: { earlier, later },
}: LineComparison): TextMergeResult {
  const [first, last] = [regions[0]!, regions.at(-1)!];
  const range = [
    later.slice(0, first.later[0]).length,
    later.slice(0, last.later[1]).length,
  ] as const;
  return {
    text: later.text,
    clashes: [{ range, lost: earlier.slice(first.earlier[0], last.earlier[1]) }],
  };
}
