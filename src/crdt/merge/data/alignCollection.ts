/**
 * Chooses how the items of a list or map correspond. Most lists are sets, such as tags or records.
 * In arguments, numbers and lines of text, an element means something only at its position.
 */
import { internKey } from '../../../core/collections.js';
import { MERGE_RULES } from '../../../core/model/op.js';
import { sequenceEdits } from '../../diff/lines.js';
import {
  mapVersions,
  MERGE_SIDES,
  otherSide,
  type MergeSide,
  type ThreeWay,
} from '../common/merged.js';
import {
  IDENTIFIER,
  identifyingFields,
  isInAllVersions,
  sideReplacing,
  type RecordField,
} from '../common/records.js';
import { regionsOf } from '../common/regions.js';
import {
  alignItems,
  newUnit,
  type AlignedItem,
  type ItemAligner,
  type MergedItemOrder,
  type Unaligned,
} from './alignItems.js';
import {
  fieldsOf,
  type CollectionNode,
  type DataItem,
  type DataNode,
  scalarIn,
} from './dataTree.js';
import { identifyItems, withRenames, type ItemIdentities } from './labelItems.js';

const NUMBER = /^\s*(?:[-+]?\.?\d[\d_]*(?:\.\d*)?(?:e[-+]?\d+)?|true|false|null)$/i;
const FLAG = /^\s*["']?--?[A-Za-z]/;
export const ARGUMENTS_KEY = /(?:args|argv|arguments|command|cmd|entrypoint)$/i;
export const STEPS_KEY = /(?:script|steps|commands|cmds|run)$/i;
/** Fewer numbers may ascend by coincidence. */
const SORTED_NUMBERS_MIN = 3;

export const alignCollection: ItemAligner = (versions, key = '', rules) => {
  const all = [versions.base, versions.earlier, versions.later];
  if (versions.base.kind === 'map') return alignItems(versions, identifyItems(all));
  const lists = mapVersions(versions, ({ items }) => items);
  if (STEPS_KEY.test(key) && haveOverlappingAdditions(lists)) return {};
  const values = all.flatMap(({ items }) => items.map(({ value }) => value));
  if (values.some(({ kind }) => kind !== 'scalar')) {
    if (hasRenewedIds(lists)) return alignItems(versions, identifyByContent());
    const labels = identifyItems(all);
    const order = alignItems(
      versions,
      rules < MERGE_RULES.placed ? labels : withRenames(labels, versions),
    );
    return 'units' in order ? withReplacedItemsSplit(order, lists.base) : order;
  }
  // A notebook's cell of one line has no line end to recognise it by.
  const isShortCell = key === 'source' && all.every(({ items }) => items.length <= 1);
  if (isShortCell || values.some(endsLine))
    return alignSequence(lists, (first) => endsLine(first.at(-1)!.value));
  const hasNumbers = values.some(({ text }) => NUMBER.test(text));
  if (hasNumbers && all.every(({ items }) => items.length === lists.base.length))
    return alignTuple(lists);
  if (values.every(({ text }) => NUMBER.test(text)) && !all.every(isAscending)) {
    // Two sides that fill an empty list with several numbers each have written two tuples.
    return alignSequence(lists, (first) => lists.base.length > 0 || first.length === 1);
  }
  const isOrdered = ARGUMENTS_KEY.test(key) || values.some(isFlag) || all.some(hasRepeats);
  return isOrdered
    ? alignSequence(lists, haveDifferentFlags)
    : alignItems(versions, identifyItems(all));
};

/** Only the authors know whether a step that is part of two different additions has to run twice. */
function haveOverlappingAdditions(lists: ThreeWay<readonly DataItem[]>): boolean {
  const ids = mapVersions(lists, (items) => new Set(items.map(({ value }) => value.id)));
  return MERGE_SIDES.every((side) => {
    const added = [...ids[side]].filter((id) => !ids.base.has(id));
    const shared = added.filter((id) => ids[otherSide(side)].has(id));
    return (
      lists[side].length > lists.base.length + 1 &&
      shared.length > 0 &&
      shared.length < added.length
    );
  });
}

function endsLine({ text }: DataNode): boolean {
  return text.endsWith('\\n"');
}

export function isFlag({ text }: DataNode): boolean {
  return FLAG.test(text);
}

/** Only the program knows whether a flag may have two values. */
function haveDifferentFlags(one: readonly DataItem[], other: readonly DataItem[]): boolean {
  const flagsOf = (items: readonly DataItem[]): readonly string[] =>
    items.flatMap(({ value }) => (isFlag(value) ? /-[\w.-]+/.exec(value.text)![0] : []));
  const taken = new Set(flagsOf(one));
  return !flagsOf(other).some((flag) => taken.has(flag));
}

function hasRepeats({ items }: CollectionNode): boolean {
  return new Set(items.map(({ value }) => value.id)).size < items.length;
}

function isAscending({ items }: CollectionNode): boolean {
  const numbers = items.map(({ value }) => Number(value.text));
  return (
    numbers.length >= SORTED_NUMBERS_MIN &&
    numbers.every((number, at) => at === 0 || numbers[at - 1]! < number)
  );
}

/**
 * Checks for an object to which both sides gave a new id, as some editors do to the cells of a
 * notebook at each save. Matched by its id, the object would appear twice.
 */
function hasRenewedIds(lists: ThreeWay<readonly DataItem[]>): boolean {
  const ids = mapVersions(lists, (items) => new Set(items.flatMap((item) => idOf(item) ?? [])));
  // A cell's content changes whenever it runs.
  const kindOf = (item: DataItem): string =>
    fieldsOf(item).some(({ key }) => key === 'cell_type') ? 'cell' : contentOf(item);
  const added = MERGE_SIDES.map((side) => {
    const isNew = (id?: number): boolean => id !== undefined && !ids.base.has(id);
    return new Set(lists[side].filter((item) => isNew(idOf(item))).map(kindOf));
  });
  return lists.base.some((item) => {
    const isGone = MERGE_SIDES.every((side) => !ids[side].has(idOf(item) ?? -1));
    return isGone && added.every((kinds) => kinds.size > 0 && kinds.has(kindOf(item)));
  });
}

function identifyByContent(): ItemIdentities {
  const numbers = new Map<string, number>();
  return {
    of: (item) => internKey(contentOf(item), numbers),
    nameOf: () => '',
    isNamed: () => false,
  };
}

function idOf(item: DataItem): number | undefined {
  return fieldsOf(item).find(({ key = '' }) => IDENTIFIER.test(key))?.value.id;
}

/** Equal for objects that differ only in their ids. */
function contentOf(item: DataItem): string {
  const fields = fieldsOf(item).filter(({ key = '' }) => !IDENTIFIER.test(key));
  return (
    fields
      .map(({ key, value }) => `${key}:${value.id}`)
      .sort()
      .join() || String(item.value.id)
  );
}

// Aligns lists of scalars whose positions matter. If the changes don't fit, the list is a conflict.

type Items = readonly DataItem[];

/** Says whether two additions at one place can both stay, in this order. */
type CanJoin = (first: Items, second: Items) => boolean;

/** For lists of equal length, such as a size or a colour. */
function alignTuple(lists: ThreeWay<Items>): MergedItemOrder | Unaligned {
  const units = byPosition(lists);
  return units.some(isContested) ? {} : { units, earlierOrder: undefined };
}

/** Merges the elements as a plain merge does with lines. */
function alignSequence(lists: ThreeWay<Items>, canJoin: CanJoin): MergedItemOrder | Unaligned {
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

// Keeps the edit of an object out of another object that took its place in a list.

/** Only this many fields of an object are searched for its name. */
const FIELDS_MAX = 64;
/** With another version, `checkout@v4` or `node:20` is still the same thing. */
const VERSION = /(?<=[a-z])[@:]v?\d[\w.-]*$/;

/** Splits each such item into a deleted one, whose edit is a conflict, and a new one. */
function withReplacedItemsSplit(
  order: MergedItemOrder,
  base: readonly DataItem[],
): MergedItemOrder {
  if (!order.units.some(isEditedByBoth)) return order;
  const keys = Map.groupBy(base.flatMap(fieldsOf), ({ key = '' }) => key);
  const usual = [...keys.keys()].filter((key) => 2 * keys.get(key)!.length > base.length);
  const identifying = identifyingFields(usual.slice(0, FIELDS_MAX).map(fieldNamed), base);
  const split = (unit: AlignedItem): readonly AlignedItem[] => {
    const side = isEditedByBoth(unit) ? sideReplacing(unit, identifying(unit.base)) : undefined;
    return side ? [{ ...unit, [side]: undefined }, newUnit(side, unit[side]!)] : [unit];
  };
  return { units: order.units.flatMap(split), earlierOrder: order.earlierOrder?.flatMap(split) };
}

function isEditedByBoth(unit: AlignedItem): unit is ThreeWay<DataItem> {
  return (
    isInAllVersions(unit) && MERGE_SIDES.every((side) => unit[side].value.id !== unit.base.value.id)
  );
}

function fieldNamed(name: string): RecordField<DataItem> {
  const valueIn = ({ value }: DataItem): string => scalarIn(value, name).replace(VERSION, '');
  return { name, mayNumber: false, valueIn };
}
