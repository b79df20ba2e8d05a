/** The merges with their three versions as a list of arguments, as tables of examples have them. */
import { NEWEST_MERGE_RULES } from '../../../src/core/model/op.js';
import type { TextMergeResult, ThreeWay } from '../../../src/crdt/merge/common/merged.js';
import * as data from '../../../src/crdt/merge/data/mergeData.js';
import * as units from '../../../src/crdt/merge/mergeByUnits.js';
import * as file from '../../../src/crdt/merge/mergeFile.js';

export type TextMerge<Result = TextMergeResult> = (
  path: string,
  base: string,
  earlier: string,
  later: string,
  rules?: number,
) => Result;

function inOrder<Result>(
  merge: (path: string, texts: ThreeWay<string>, rules?: number) => Result,
): TextMerge<Result> {
  return (path, base, earlier, later, rules) => merge(path, { base, earlier, later }, rules);
}

export const mergeFile = inOrder(file.mergeFile);
export const mergeByUnits = inOrder(units.mergeByUnits);
export const mergeData = inOrder((path, texts) => data.mergeData(path, texts, NEWEST_MERGE_RULES));
