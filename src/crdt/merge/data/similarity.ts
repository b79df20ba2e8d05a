/** Matches edited values of a list by their common content. */
import { Counts } from '../../../core/counts.js';
import { DATA_COMPARISONS_MAX } from '../../../core/limits.js';
import { bestPairs, type IndexPair } from '../common/bestPairs.js';
import type { DataNode } from './dataTree.js';

/** Values with a smaller share of common content don't match. */
const LIKE = 0.5;

/**
 * Pairs of values that were edited in place, ascending in both lists. Undefined if the comparison
 * would take too long.
 */
export function pairValuesEditedInPlace(
  before: readonly DataNode[],
  after: readonly DataNode[],
): readonly IndexPair[] | undefined {
  const isOneByOne = before.length === after.length;
  if (isOneByOne && before.every((node, at) => isSuccessor(node, after[at]!))) {
    return before.map((_, at) => [at, at]);
  }
  return pairComparable(before, after, bestPairs);
}

/** Checks whether a value may be the new state of the one that it replaced. */
function isSuccessor(before: DataNode, after: DataNode): boolean {
  if (before.kind !== after.kind) return false;
  if (before.kind !== 'map' || after.kind !== 'map') return true;
  const [old, young] = [before, after].map(({ items }) => items.map(({ key }) => key));
  const [fewer, more] =
    old!.length < young!.length ? [old!, new Set(young)] : [young!, new Set(old)];
  return (
    (fewer.length > 0 && fewer.every((key) => more.has(key))) ||
    similarity(contentOf(before), contentOf(after)) > 0
  );
}

/**
 * Checks whether a value has parts to compare. A scalar of one word has none: it shares nothing
 * with a different word.
 */
function isComparable({ kind, text }: DataNode): boolean {
  return kind !== 'scalar' || /\S\s+\S/.test(text);
}

/** Pairs the values that `find` selects. Undefined if the comparison would take too long. */
export function pairComparable(
  before: readonly DataNode[],
  after: readonly DataNode[],
  find: typeof bestPairs,
): readonly IndexPair[] | undefined {
  const [rows, columns] = [before, after].map((nodes) =>
    [...nodes.keys()].filter((at) => isComparable(nodes[at]!)),
  ) as [number[], number[]];
  if (rows.length === 0 || columns.length === 0) return [];
  const old = rows.map((at) => contentOf(before[at]!));
  const young = columns.map((at) => contentOf(after[at]!));
  const parts = [...old, ...young].reduce((sum, { size }) => sum + size + 1, 0);
  if (parts * Math.max(rows.length, columns.length) > DATA_COMPARISONS_MAX) return undefined;
  const pairs = find(rows.length, columns.length, (row, column) =>
    similarity(old[row]!, young[column]!),
  );
  return pairs.map(([row, column]) => [rows[row]!, columns[column]!]);
}

/** Number of characters for each key and word in a value. */
function contentOf(node: DataNode): Counts {
  const content = new Counts();
  const addAll = (value: DataNode, key: string): void => {
    if (value.kind === 'scalar') {
      for (const word of value.text.split(/\s+/)) content.add(`${key}:${word}`, word.length);
      return;
    }
    for (const item of value.items) {
      if (item.key !== undefined) content.add(item.key, item.key.length);
      addAll(item.value, item.key ?? '');
    }
  };
  addAll(node, '');
  return content;
}

/**
 * The common content of two values as a share of the larger one. 0 if it is below the threshold.
 */
function similarity(one: Counts, other: Counts): number {
  const share = one.sharedWith(other) / Math.max(lengthOf(one), lengthOf(other), 1);
  return share < LIKE ? 0 : share;
}

function lengthOf(content: Counts): number {
  let length = 0;
  for (const part of content.values()) length += part;
  return length;
}
