/**
 * Chooses how the items of a list or map correspond. Most lists are sets, such as tags or records.
 * In arguments, numbers and lines of text, an element means something only at its position.
 */
import { internKey } from '../../../core/collections.js';
import { mapVersions, MERGE_SIDES, otherSide, type ThreeWay } from '../common/merged.js';
import { IDENTIFIER } from '../common/records.js';
import { alignItems, type ItemAligner } from './alignItems.js';
import { alignSequence, alignTuple } from './alignSequence.js';
import { fieldsOf, type CollectionNode, type DataItem, type DataNode } from './dataTree.js';
import { identifyItems, type ItemIdentities } from './labelItems.js';
import { withReplacedItemsSplit } from './replacedItems.js';

const NUMBER = /^\s*(?:[-+]?\.?\d[\d_]*(?:\.\d*)?(?:e[-+]?\d+)?|true|false|null)$/i;
const FLAG = /^\s*["']?--?[A-Za-z]/;
export const ARGUMENTS_KEY = /(?:args|argv|arguments|command|cmd|entrypoint)$/i;
export const STEPS_KEY = /(?:script|steps|commands|cmds|run)$/i;
/** Fewer numbers may ascend by coincidence. */
const SORTED_NUMBERS_MIN = 3;

export const alignCollection: ItemAligner = (versions, key = '') => {
  const all = [versions.base, versions.earlier, versions.later];
  if (versions.base.kind === 'map') return alignItems(versions, identifyItems(all));
  const lists = mapVersions(versions, ({ items }) => items);
  if (STEPS_KEY.test(key) && haveOverlappingAdditions(lists)) return {};
  const values = all.flatMap(({ items }) => items.map(({ value }) => value));
  if (values.some(({ kind }) => kind !== 'scalar')) {
    if (hasRenewedIds(lists)) return alignItems(versions, identifyByContent());
    const order = alignItems(versions, identifyItems(all));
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
