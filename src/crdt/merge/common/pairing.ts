/** Finds out which rows, columns or blocks of one side are versions of those in the base. */
import { internKey } from '../../../core/collections.js';
import { commonSubsequencePairs, nearbyPairs } from './bestPairs.js';

/** The similarity of an item of the base and one of the side; 0 if they don't match. */
export type Likeness<Item> = (base: Item, side: Item) => number;

/** With more pairs to compare, items that were both moved and edited aren't found. */
const PAIRS_MAX = 4_096;

/**
 * Each method pairs some of the items that have no partner yet. Call the most reliable ones first.
 */
export class Pairing<Item> {
  /** For items of the side, their version in the base. */
  readonly origins = new Map<Item, Item>();
  /** For items of the base, their version on the side. */
  readonly successors = new Map<Item, Item>();

  add(base: Item, side: Item): void {
    if (this.successors.has(base) || this.origins.has(side)) return;
    this.successors.set(base, side);
    this.origins.set(side, base);
  }

  /** Pairs items whose key occurs once in each list. */
  addUnique(base: readonly Item[], side: readonly Item[], keyOf: (item: Item) => string): void {
    const candidates = Map.groupBy(side, keyOf);
    for (const [key, items] of Map.groupBy(base, keyOf)) {
      const others = candidates.get(key);
      if (items.length === 1 && others?.length === 1) this.add(items[0]!, others[0]!);
    }
  }

  /** Pairs items with equal keys. Of several, those that stayed in place come first. */
  addEqual(base: readonly Item[], side: readonly Item[], keyOf: (item: Item) => string): void {
    if (this.isDone(base, side)) return;
    for (const [from, to] of this.inPlace(base, side, keyOf)) this.add(base[from]!, side[to]!);
    const [gone, come] = this.unpaired(base, side);
    const candidates = Map.groupBy(come.toReversed(), keyOf);
    for (const item of gone) {
      const other = candidates.get(keyOf(item))?.pop();
      if (other !== undefined) this.add(item, other);
    }
  }

  /** Pairs similar items that have the same paired neighbours in both lists. */
  addEditedInPlace(base: readonly Item[], side: readonly Item[], likeness: Likeness<Item>): void {
    if (this.isDone(base, side)) return;
    let [from, to] = [0, 0];
    for (const [nextFrom, nextTo] of [...this.inPlace(base, side), [base.length, side.length]]) {
      if (from < nextFrom && to < nextTo) {
        const [gone, come] = this.unpaired(base.slice(from, nextFrom), side.slice(to, nextTo));
        for (const pair of nearbyPairs(gone, come, likeness)) this.add(...pair);
      }
      [from, to] = [nextFrom + 1, nextTo + 1];
    }
  }

  /** Pairs similar items wherever they are, the most similar first. */
  addSimilar(base: readonly Item[], side: readonly Item[], likeness: Likeness<Item>): void {
    const [gone, come] = this.unpaired(base, side);
    if (gone.length * come.length > PAIRS_MAX) return;
    const pairs = gone
      .flatMap((from) => come.map((to) => ({ from, to, like: likeness(from, to) })))
      .filter(({ like }) => like > 0);
    for (const { from, to } of pairs.sort((a, b) => b.like - a.like)) this.add(from, to);
  }

  unpaired(base: readonly Item[], side: readonly Item[]): readonly [Item[], Item[]] {
    return [
      base.filter((item) => !this.successors.has(item)),
      side.filter((item) => !this.origins.has(item)),
    ];
  }

  private isDone(base: readonly Item[], side: readonly Item[]): boolean {
    return (
      base.every((item) => this.successors.has(item)) ||
      side.every((item) => this.origins.has(item))
    );
  }

  /** The positions of partners, and of unpaired items with equal keys, that kept their order. */
  private inPlace(
    base: readonly Item[],
    side: readonly Item[],
    keyOf: (item: Item) => Item | string = (item) => item,
  ): ReturnType<typeof commonSubsequencePairs> {
    const numbers = new Map<Item | string, number>();
    return commonSubsequencePairs(
      Int32Array.from(base, (item) =>
        internKey(this.successors.has(item) ? item : keyOf(item), numbers),
      ),
      Int32Array.from(side, (item) => internKey(this.origins.get(item) ?? keyOf(item), numbers)),
    );
  }
}
