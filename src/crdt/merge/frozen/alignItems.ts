/** Lists in data under the marks 1 to 3: every list is a set, and similar values count as moved. */
import type { IndexPair, PairSimilarity } from '../common/bestPairs.js';
import { alignItems, type ItemAligner } from '../data/alignItems.js';
import type { DataItem } from '../data/dataTree.js';
import { identifyItems, type ItemIdentities } from '../data/labelItems.js';
import { ItemMatching } from '../data/matchItems.js';
import { pairComparable } from '../data/similarity.js';

export const alignAsSets: ItemAligner = (versions) =>
  alignItems(
    versions,
    identifyItems([versions.base, versions.earlier, versions.later]),
    SimilarItemMatching,
  );

class SimilarItemMatching extends ItemMatching {
  constructor(base: readonly DataItem[], side: readonly DataItem[], labels: ItemIdentities) {
    super(base, side, labels);
    const moved = this.pairLikely([0, 0], [base.length, side.length], (before, after) =>
      pairComparable(before, after, bestPairsInAnyOrder),
    );
    for (const from of moved) this.moved.add(from);
  }
}

function bestPairsInAnyOrder(
  rows: number,
  columns: number,
  likeness: PairSimilarity,
): readonly IndexPair[] {
  const free = new Set(Array(columns).keys());
  return [...Array(rows).keys()].flatMap((row): readonly IndexPair[] => {
    let [best, most] = [-1, 0];
    for (const column of free) {
      const alike = likeness(row, column);
      if (alike > most) [best, most] = [column, alike];
    }
    return free.delete(best) ? [[row, best]] : [];
  });
}
