/**
 * Decides the order of a merged list's or map's items. An item that one side moved gets that side's
 * position. If both sides add items at the same position, the later side's come first, as in most
 * manual merges. A sorted list stays sorted.
 */
import { internKey, compareStrings } from '../../../core/collections.js';
import { commonSubsequencePairs } from '../common/bestPairs.js';
import type { CollectionNode, DataItem } from './dataTree.js';
import type { ItemIdentities } from './labelItems.js';
import { ItemMatching } from './matchItems.js';
import { latestVersionOf, type Clash, type MergeSide, type ThreeWay } from '../common/merged.js';

/** One item in its three versions. Undefined in a version that lacks it. */
export interface AlignedItem extends ThreeWay<DataItem | undefined> {
  /** Set if the item is a conflict as a whole. If only one side has it, that side must win. */
  readonly isDisputed?: true;
}

/**
 * Says whether the merged list has an item: `both` if it always does, undefined if it never does.
 * If one side edited the item and the other deleted it, returns the editing side: the item stays
 * only if that side wins.
 */
export function sideKeepingItem({
  base,
  earlier,
  later,
  isDisputed,
}: AlignedItem): MergeSide | 'both' | undefined {
  if (isDisputed && !(earlier && later)) return earlier ? 'earlier' : 'later';
  if (base === undefined || (earlier !== undefined && later !== undefined)) return 'both';
  if (earlier !== undefined && isEdited(base, earlier)) return 'earlier';
  return later !== undefined && isEdited(base, later) ? 'later' : undefined;
}

function isEdited(base: DataItem, side: DataItem): boolean {
  return base.value.id !== side.value.id || commentsOf(base) !== commentsOf(side);
}

function commentsOf({ above, middle, tail }: DataItem): string {
  return `${above}${middle}${tail}`.replace(/\s+/g, '');
}

export interface MergedItemOrder {
  readonly units: readonly AlignedItem[];
  /** The order if the earlier side wins. Undefined if that is the same. */
  readonly earlierOrder: readonly AlignedItem[] | undefined;
}

/** The items of a list or map can't be merged, so the whole is a conflict. */
export type Unaligned = Pick<Clash, 'reason'>;

/** `key` is the key whose value the list or map is. `rules` are the merge's `MERGE_RULES`. */
export type ItemAligner = (
  versions: ThreeWay<CollectionNode>,
  key: string | undefined,
  rules: number,
) => MergedItemOrder | Unaligned;

export function alignItems(
  versions: ThreeWay<CollectionNode>,
  labels: ItemIdentities,
  Matching = ItemMatching,
): MergedItemOrder | Unaligned {
  const [earlier, later] = [versions.earlier, versions.later].map(
    ({ items }) => new Matching(versions.base.items, items, labels),
  ) as [ItemMatching, ItemMatching];
  if (!earlier.isClear || !later.isClear)
    return { reason: 'too many changed elements of this list have no id' };
  const order = new Order(versions, labels, { earlier, later });
  if (!order.isClear) return {};
  const units = order.wonBy('later');
  if (versions.base.kind === 'map' || !order.isContested) return { units, earlierOrder: undefined };
  const others = order.wonBy('earlier');
  const isSame = others.every((unit, at) => latestVersionOf(unit) === latestVersionOf(units[at]!));
  return { units, earlierOrder: isSame ? undefined : others };
}

/** In TOML, a key in one version may be a table in another. */
function isTable({ key, name }: DataItem): boolean {
  return key !== undefined && (name === '' || name.startsWith('['));
}

/**
 * Handles an item that is a key in one version and a table in the other. If only one side changed
 * it, that side's item is taken as if it were new. A changed value takes precedence over a changed
 * form. Undefined if both sides changed the value.
 */
function inOneForm(unit: AlignedItem): AlignedItem | undefined {
  const { base, earlier, later } = unit;
  if (earlier === undefined || later === undefined) return unit;
  if (isTable(earlier) === isTable(later)) return unit;
  const isKept = (side: DataItem): boolean => base?.value.id === side.value.id;
  const isSame = (side: DataItem): boolean => isKept(side) && isTable(base!) === isTable(side);
  if (isSame(earlier) || (isKept(earlier) && !isKept(later))) return newUnit('later', later);
  return isKept(later) ? newUnit('earlier', earlier) : undefined;
}

class Order {
  /** The items of the common version. */
  private readonly units: readonly AlignedItem[];
  /**
   * The kept items that neither side moved. Maps each one's index in the base to its position among
   * these anchors.
   */
  private readonly anchors = new Map<number, number>();
  /**
   * New items of both sides, by label. If no version has duplicates, equal new items count as one
   * even at different positions.
   */
  private readonly newLabels: Readonly<Record<MergeSide, ReadonlyMap<number, DataItem>>>;
  private sorting: Compare | undefined;
  /** True if both sides moved the same item. */
  readonly isContested: boolean;
  readonly isClear: boolean;

  constructor(
    private readonly versions: ThreeWay<CollectionNode>,
    private readonly labels: ItemIdentities,
    private readonly matches: Readonly<Record<MergeSide, ItemMatching>>,
  ) {
    const { base, earlier, later } = versions;
    const { earlier: one, later: other } = matches;
    const units = base.items.map((item, at) =>
      inOneForm({
        base: item,
        earlier: earlier.items[one.places[at]!],
        later: later.items[other.places[at]!],
      }),
    );
    this.isClear = !units.includes(undefined);
    this.units = units.filter((unit) => unit !== undefined);
    this.units.forEach((unit, at) => {
      const isMoved = one.moved.has(at) || other.moved.has(at);
      if (!isMoved && sideKeepingItem(unit) !== undefined) this.anchors.set(at, this.anchors.size);
    });
    this.isContested = [...one.moved].some((at) => other.moved.has(at));
    const isSet = [base, earlier, later].every(
      ({ items }) => new Set(items.map(labels.of)).size === items.length,
    );
    const newLabels = ({ items }: CollectionNode, { origins }: ItemMatching) => {
      const added = isSet ? items.filter((_, at) => origins[at] === -1) : [];
      return new Map(added.map((item) => [labels.of(item), item]));
    };
    this.newLabels = { earlier: newLabels(earlier, one), later: newLabels(later, other) };
  }

  wonBy(winner: MergeSide): readonly AlignedItem[] {
    const [earlier, later] = [this.slots('earlier', winner), this.slots('later', winner)];
    const order: AlignedItem[] = [];
    let slot = 0;
    for (const anchor of this.anchors.keys()) {
      this.join(earlier[slot]!, later[slot]!, order);
      order.push(this.units[anchor]!);
      slot += 1;
    }
    this.join(earlier[slot]!, later[slot]!, order);
    // TOML requires keys before tables.
    const isLast = (unit: AlignedItem): boolean => isTable(latestVersionOf(unit));
    return order.some(isLast)
      ? [...order.filter((unit) => !isLast(unit)), ...order.filter(isLast)]
      : order;
  }

  /** The items that this side puts before each anchor, and after the last one. */
  private slots(side: MergeSide, winner: MergeSide): readonly (readonly AlignedItem[])[] {
    const { origins } = this.matches[side];
    const slots: AlignedItem[][] = Array.from({ length: this.anchors.size + 1 }, () => []);
    let slot = this.anchors.size;
    for (let at = origins.length - 1; at >= 0; at -= 1) {
      const origin = origins[at]!;
      const anchor = this.anchors.get(origin);
      if (anchor !== undefined) slot = anchor;
      else if (origin === -1) slots[slot]!.push(newUnit(side, this.versions[side].items[at]!));
      else if (this.placedBy(origin, winner) === side) slots[slot]!.push(this.units[origin]!);
    }
    return slots.map((units) => units.reverse());
  }

  /** The side that decides the position of an item that isn't an anchor. */
  private placedBy(origin: number, winner: MergeSide): MergeSide | undefined {
    if (sideKeepingItem(this.units[origin]!) === undefined) return undefined;
    const isMovedEarlier = this.matches.earlier.moved.has(origin);
    if (isMovedEarlier === this.matches.later.moved.has(origin)) return winner;
    return isMovedEarlier ? 'earlier' : 'later';
  }

  /** Adds the items that both sides put at one position. An item that both added appears once. */
  private join(
    earlier: readonly AlignedItem[],
    later: readonly AlignedItem[],
    order: AlignedItem[],
  ): void {
    if (earlier.length + later.length === 0) return;
    const numbers = new Map<number | AlignedItem, number>();
    const number = (unit: AlignedItem): number => internKey(this.newLabel(unit) ?? unit, numbers);
    const pairs = commonSubsequencePairs(
      Int32Array.from(earlier, number),
      Int32Array.from(later, number),
    );
    let [from, to] = [0, 0];
    for (const [nextFrom, nextTo] of [...pairs, [earlier.length, later.length] as const]) {
      const one = earlier.slice(from, nextFrom).filter(this.isOnlyHere);
      const other = later.slice(to, nextTo).map(this.withTwin);
      for (const unit of this.inOrder(one, other)) order.push(unit);
      const [unit, twin] = [earlier[nextFrom], later[nextTo]];
      if (unit !== undefined && twin !== undefined) order.push({ ...twin, earlier: unit.earlier });
      [from, to] = [nextFrom + 1, nextTo + 1];
    }
  }

  private newLabel(unit: AlignedItem): number | undefined {
    return unit.base === undefined ? this.labels.of(latestVersionOf(unit)) : undefined;
  }

  /** For an item that both sides added, the later side's position counts. */
  private readonly isOnlyHere = (unit: AlignedItem): boolean => {
    const label = this.newLabel(unit);
    return label === undefined || !this.newLabels.later.has(label);
  };

  private readonly withTwin = (unit: AlignedItem): AlignedItem => {
    const label = this.newLabel(unit);
    const twin = label === undefined ? undefined : this.newLabels.earlier.get(label);
    return twin === undefined ? unit : { ...unit, earlier: twin };
  };

  private inOrder(
    earlier: readonly AlignedItem[],
    later: readonly AlignedItem[],
  ): readonly AlignedItem[] {
    const units = [...later, ...earlier];
    if (earlier.length === 0 || later.length === 0) return units;
    const compare = (this.sorting ??= sortingOf(Object.values(this.versions), this.labels.nameOf));
    return units.sort((one, other) => compare(latestVersionOf(one), latestVersionOf(other)));
  }
}

export function newUnit(side: MergeSide, item: DataItem): AlignedItem {
  return { base: undefined, earlier: undefined, later: undefined, [side]: item };
}

type Compare = (one: DataItem, other: DataItem) => number;

/** Shorter lists may be sorted by coincidence. */
const SORTED_ITEMS_MIN = 3;

/** The order that a list has in all versions. If there is none, all items count as equal. */
function sortingOf(
  versions: readonly CollectionNode[],
  nameOf: (item: DataItem) => string,
): Compare {
  if (versions.some(({ items }) => items.length < SORTED_ITEMS_MIN)) return () => 0;
  for (const order of [byNumber, compareStrings, byLetters]) {
    const compare: Compare = (one, other) => order(nameOf(one), nameOf(other));
    if (versions.every(({ items }) => isSorted(items, compare))) return compare;
  }
  return () => 0;
}

function isSorted(items: readonly DataItem[], compare: Compare): boolean {
  return items.every((item, at) => at === 0 || compare(items[at - 1]!, item) < 0);
}

function byNumber(one: string, other: string): number {
  return Number(one) - Number(other);
}

/** Compares without regard to the case of Latin letters. */
function byLetters(one: string, other: string): number {
  return compareStrings(fold(one), fold(other));
}

function fold(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
