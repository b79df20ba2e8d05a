/** Pairs the items of two lists by their similarity. */
import { sequenceEdits } from '../../diff/lines.js';
import { keptPositions } from '../../diff/myers.js';

export type IndexPair = readonly [before: number, after: number];

/** The similarity of two items; 0 if they don't match. */
export type PairSimilarity = (row: number, column: number) => number;

/** Selects pairs in ascending order with the greatest total similarity. */
export function bestPairs(
  rows: number,
  columns: number,
  likeness: PairSimilarity,
): readonly IndexPair[] {
  const width = columns + 1;
  const like = new Float64Array((rows + 1) * width);
  /** The greatest total similarity for the rest of both lists. */
  const best = new Float64Array((rows + 1) * width);
  for (let row = rows - 1; row >= 0; row -= 1) {
    for (let column = columns - 1; column >= 0; column -= 1) {
      const at = row * width + column;
      like[at] = likeness(row, column);
      const paired = like[at] === 0 ? 0 : like[at] + best[at + width + 1]!;
      best[at] = Math.max(paired, best[at + width]!, best[at + 1]!);
    }
  }
  const pairs: IndexPair[] = [];
  for (let row = 0, column = 0; row < rows && column < columns;) {
    const at = row * width + column;
    if (like[at]! > 0 && best[at] === like[at]! + best[at + width + 1]!) {
      pairs.push([row, column]);
      [row, column] = [row + 1, column + 1];
    } else if (best[at] === best[at + width]) row += 1;
    else column += 1;
  }
  return pairs;
}

/** Lists up to this length are compared in full. */
const WHOLE_ITEMS_MAX = 64;
const WINDOW_ITEMS = 16;

/**
 * Like `bestPairs`, in linear time. Long lists are compared in a sliding window, which finds no
 * pairs after a long insertion or deletion.
 */
export function nearbyPairs<Item>(
  before: readonly Item[],
  after: readonly Item[],
  likeness: (one: Item, other: Item) => number,
): readonly (readonly [Item, Item])[] {
  const isShort = Math.max(before.length, after.length) <= WHOLE_ITEMS_MAX;
  const size = isShort ? WHOLE_ITEMS_MAX : WINDOW_ITEMS;
  const pairs: (readonly [Item, Item])[] = [];
  for (let [from, to] = [0, 0]; from < before.length && to < after.length;) {
    const [rows, columns] = [before.slice(from, from + size), after.slice(to, to + size)];
    const found = bestPairs(rows.length, columns.length, (a, b) => likeness(rows[a]!, columns[b]!));
    // Pairs at the end of a window may have better partners beyond it.
    const sure = isShort ? found : found.slice(0, size / 2);
    for (const [row, column] of sure) pairs.push([rows[row]!, columns[column]!]);
    const [row, column] = sure.at(-1) ?? [size - 1, size - 1];
    [from, to] = [from + row + 1, to + column + 1];
  }
  return pairs;
}

/**
 * Pairs of indices with equal numbers, ascending in both lists. Finds as many as possible in
 * limited time.
 */
export function commonSubsequencePairs(
  before: Int32Array,
  after: Int32Array,
): readonly IndexPair[] {
  const pairs: IndexPair[] = [];
  keptPositions(sequenceEdits(before, after), before.length).forEach((to, from) => {
    if (to >= 0) pairs.push([from, to]);
  });
  return pairs;
}
