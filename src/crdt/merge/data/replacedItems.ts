/** Keeps the edit of an object out of another object that took its place in a list. */
import { groupBy } from '../../../core/collections.js';
import { MERGE_SIDES, type ThreeWay } from '../common/merged.js';
import {
  identifyingFields,
  isInAllVersions,
  sideReplacing,
  type RecordField,
} from '../common/records.js';
import { newUnit, type AlignedItem, type MergedItemOrder } from './alignItems.js';
import { fieldsOf, type DataItem } from './dataTree.js';

/** Only this many fields of an object are searched for its name. */
const FIELDS_MAX = 64;
/** With another version, `checkout@v4` or `node:20` is still the same thing. */
const VERSION = /(?<=[a-z])[@:]v?\d[\w.-]*$/;

/** Splits each such item into a deleted one, whose edit is a conflict, and a new one. */
export function withReplacedItemsSplit(
  order: MergedItemOrder,
  base: readonly DataItem[],
): MergedItemOrder {
  if (!order.units.some(isEditedByBoth)) return order;
  const keys = groupBy(base.flatMap(fieldsOf), ({ key = '' }) => key);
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
  const valueIn = (item: DataItem): string => {
    const value = fieldsOf(item).find(({ key }) => key === name)?.value;
    return value?.kind === 'scalar'
      ? value.text
          .trim()
          .replace(/^["']|["']$/g, '')
          .replace(VERSION, '')
      : '';
  };
  return { name, mayNumber: false, valueIn };
}
