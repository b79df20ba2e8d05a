/** Pairs the items of two lists by their similarity. */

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
