/** Aligns lists of scalars whose positions matter. If the changes don't fit, the list is a conflict. */
import { sequenceEdits } from '../../diff/lines.js';
import { mapVersions, type MergeSide, type ThreeWay } from '../common/merged.js';
import { regionsOf } from '../common/regions.js';
import { newUnit, type AlignedItem, type MergedItemOrder, type Unaligned } from './alignItems.js';
import type { DataItem } from './dataTree.js';

type Items = readonly DataItem[];

/** Says whether two additions at one place can both stay, in this order. */
type CanJoin = (first: Items, second: Items) => boolean;

/** For lists of equal length, such as a size or a colour. */
export function alignTuple(lists: ThreeWay<Items>): MergedItemOrder | Unaligned {
  const units = byPosition(lists);
  return units.some(isContested) ? {} : { units, earlierOrder: undefined };
}

/** Merges the elements as a plain merge does with lines. */
export function alignSequence(
  lists: ThreeWay<Items>,
  canJoin: CanJoin,
): MergedItemOrder | Unaligned {
  const ids = mapVersions(lists, (items) => Int32Array.from(items, ({ value }) => value.id));
  const parts: (readonly AlignedItem[])[] = [];
  let done = { base: 0, earlier: 0, later: 0 };
  const takeUpTo = (ends: ThreeWay<number>): ThreeWay<Items> => {
    const starts = done;
    done = ends;
    return mapVersions(lists, (items, version) => items.slice(starts[version], ends[version]));
  };
  for (const region of regionsOf(
    sequenceEdits(ids.base, ids.earlier),
    sequenceEdits(ids.base, ids.later),
  )) {
    parts.push(byPosition(takeUpTo(mapVersions(region, ([start]) => start))));
    const changed = alignRegion(takeUpTo(mapVersions(region, ([, end]) => end)), canJoin);
    if (changed === null) return {};
    parts.push(changed);
  }
  parts.push(byPosition(takeUpTo(mapVersions(lists, ({ length }) => length))));
  return { units: parts.flat(), earlierOrder: undefined };
}

function alignRegion(lists: ThreeWay<Items>, canJoin: CanJoin): readonly AlignedItem[] | null {
  const { base, earlier, later } = lists;
  const allOf = (side: MergeSide): readonly AlignedItem[] =>
    lists[side].map((item) => newUnit(side, item));
  if (earlier.length === base.length && later.length === base.length) return byPosition(lists);
  if (isSame(earlier, base) || isSame(earlier, later)) return allOf('later');
  if (isSame(later, base)) return allOf('earlier');
  return base.length === 0 && canJoin(later, earlier)
    ? [...allOf('later'), ...allOf('earlier')]
    : null;
}

function byPosition(lists: ThreeWay<Items>): readonly ThreeWay<DataItem>[] {
  return lists.base.map((_, at) => mapVersions(lists, (items) => items[at]!));
}

function isContested({ base, earlier, later }: ThreeWay<DataItem>): boolean {
  return new Set([base.value.id, earlier.value.id, later.value.id]).size === 3;
}

function isSame(one: Items, other: Items): boolean {
  return (
    one.length === other.length && one.every(({ value }, at) => value.id === other[at]!.value.id)
  );
}
