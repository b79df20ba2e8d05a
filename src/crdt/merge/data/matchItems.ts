/** The items of a list or map that one side kept, and those that it moved. */
import { positionsOfUniqueIds } from '../../diff/lines.js';
import { commonSubsequencePairs, type IndexPair } from '../common/bestPairs.js';
import type { DataNode, DataItem } from './dataTree.js';
import type { ItemIdentities } from './labelItems.js';
import { pairValuesEditedInPlace } from './similarity.js';

/** If there are too many to compare, their names still say which items are new. */
const pairRenamed: typeof pairValuesEditedInPlace = (before, after) =>
  pairValuesEditedInPlace(before, after) ?? [];

export class ItemMatching {
  /** For each item of the side, its index in the common version; -1 for a new item. */
  readonly origins: Int32Array;
  /** For each item of the common version, its index on the side; -1 for a deleted item. */
  readonly places: Int32Array;
  /** Indices of moved items in the common version. */
  readonly moved = new Set<number>();
  /**
   * False if too many edited items have no name, so that it is unclear which of them correspond.
   */
  isClear = true;

  constructor(
    private readonly base: readonly DataItem[],
    private readonly side: readonly DataItem[],
    private readonly labels: ItemIdentities,
  ) {
    this.origins = new Int32Array(side.length).fill(-1);
    this.places = new Int32Array(base.length).fill(-1);
    this.pair();
  }

  /**
   * Matches items with equal labels first, then edited items without a name, and then renamed ones.
   * Each step prefers items that stayed in place.
   */
  private pair(): void {
    const before = Int32Array.from(this.base, this.labels.of);
    const after = Int32Array.from(this.side, this.labels.of);
    const inPlace = commonSubsequencePairs(before, after);
    for (const [from, to] of inPlace) this.add(from, to);
    const elsewhere = positionsOfUniqueIds(after, (at) => this.origins[at] === -1);
    for (const [label, from] of positionsOfUniqueIds(before, (at) => this.places[at] === -1)) {
      const to = elsewhere.get(label);
      if (to !== undefined) this.add(from, to, true);
    }
    const ends = [before.length, after.length] as const;
    const { mayBeRenamed } = this.labels;
    let start: IndexPair = [0, 0];
    for (const end of [...inPlace, ends]) {
      this.pairLikely(start, end, pairValuesEditedInPlace);
      if (mayBeRenamed) this.pairLikely(start, end, pairRenamed, mayBeRenamed);
      start = [end[0] + 1, end[1] + 1];
    }
  }

  private add(from: number, to: number, isMoved = false): void {
    this.places[from] = to;
    this.origins[to] = from;
    if (isMoved) this.moved.add(from);
  }

  /**
   * Matches the remaining items between two positions. Returns their indices in the common version.
   */
  protected pairLikely(
    start: IndexPair,
    end: IndexPair,
    find: typeof pairValuesEditedInPlace,
    mayMatch = (item: DataItem): boolean => !this.labels.isNamed(item),
  ): readonly number[] {
    const left = (items: readonly DataItem[], partners: Int32Array, from: number, to: number) => {
      const found: number[] = [];
      for (let at = from; at < to; at += 1) {
        if (partners[at] === -1 && mayMatch(items[at]!)) found.push(at);
      }
      return found;
    };
    const gone = left(this.base, this.places, start[0], end[0]);
    const added = left(this.side, this.origins, start[1], end[1]);
    if (gone.length === 0 || added.length === 0) return [];
    const valuesAt = (items: readonly DataItem[], places: readonly number[]): readonly DataNode[] =>
      places.map((at) => items[at]!.value);
    const pairs = find(valuesAt(this.base, gone), valuesAt(this.side, added));
    if (pairs === undefined) {
      this.isClear = false;
      return [];
    }
    for (const [row, column] of pairs) this.add(gone[row]!, added[column]!);
    return pairs.map(([row]) => gone[row]!);
  }
}
