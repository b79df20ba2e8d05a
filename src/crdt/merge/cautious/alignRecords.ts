/**
 * Aligns the items of a list or map, and disputes those that the parser can't show to be
 * independent: two new records with one name, a replaced record that the other side has edited, an
 * addition beside items that got a new parent, and two additions at one place of an ordered list.
 */
import {
  latestVersionOf,
  mapVersions,
  MERGE_SIDES,
  otherSide,
  type MergeSide,
  type ThreeWay,
} from '../common/merged.js';
import { IDENTIFIER } from '../common/records.js';
import { alignCollection, ARGUMENTS_KEY, isFlag, STEPS_KEY } from '../data/alignCollection.js';
import type { AlignedItem, ItemAligner } from '../data/alignItems.js';
import {
  type CollectionNode,
  type DataItem,
  type DataNode,
  scalarIn,
  fieldsOf,
  unquoted,
  valueIn,
} from '../data/dataTree.js';
import { mergeLines } from '../data/mergeData.js';
import { namingFields, recordsByName } from './names.js';

type Units = readonly AlignedItem[];
type NamesOf = (item: DataItem) => readonly string[];

/** In these lists the first match counts, or each element works on the result of the one before. */
const RULES_KEY =
  /(?:rules|routes|acls?|middlewares?|pipeline|stages|filters|processors|ingress|redirects|rewrites)$/i;
/** Under any key, such an element may be a rule that hides those after it. */
const REFUSAL = /\b(?:deny|drop|reject)\b/i;
/** The name in `LOG=debug`, `urllib3>=2`, `node@20`, `8080:80` or `--level=3`, but not in a URL. */
const SCALAR_NAME = /^@?[\w./-]+(?=$|\s*[=<>~![]|@\W?\d|:(?!\/\/))/;
/** The target of a volume, as in `./data:/var/lib/data:ro`. */
const MOUNT_POINT = /:\/(?!\/)[^:]*/;
/** Only this many fields of the objects in a list are searched for their names. */
const FIELDS_MAX = 64;

export const alignRecords: ItemAligner = (versions, key, rules) => {
  const isMap = versions.base.kind === 'map';
  if (isMap && isReplacedAndEdited(versions, key)) return {};
  const order = alignCollection(versions, key, rules);
  if (!('units' in order)) return order;
  if (isWrappedAndExtended(order.units, versions)) return {};
  const dispute = (units: Units): Units | null => {
    const paired = isMap ? units : withNamesakesPaired(units, versions);
    if (paired === null) return null;
    const disputed = paired.map(disputedIfNewTwice);
    return isMap ? disputed : withRivalStepsDisputed(disputed, key ?? '');
  };
  const [units, earlierOrder] = [order.units, order.earlierOrder].map((all) => all && dispute(all));
  return units == null || earlierOrder === null ? {} : { units, earlierOrder };
};

/** The union of two new records would be a record that nobody wrote. */
function disputedIfNewTwice(unit: AlignedItem): AlignedItem {
  const { base, earlier, later } = unit;
  if (earlier === undefined || later === undefined) return unit;
  const isNew = base?.value.kind !== later.value.kind;
  const ids = new Set([base, earlier, later].map((item) => item?.value.id));
  return isNew && ids.size === 3 ? { ...unit, isDisputed: true } : unit;
}

/**
 * Checks for a map that one side has given another name, while the other side changed it, too. A
 * field `id` or `name` may also be an ordinary setting, so there the changes must touch.
 */
function isReplacedAndEdited(versions: ThreeWay<CollectionNode>, key: string | undefined): boolean {
  const { base } = versions;
  const isRenamed = (nameOf: (map: DataNode) => string): boolean =>
    nameOf(base) !== '' &&
    MERGE_SIDES.some((side) => {
      const other = versions[otherSide(side)];
      const isEdited = other.id !== base.id && nameOf(other) === nameOf(base);
      return isEdited && ![nameOf(base), ''].includes(nameOf(versions[side]));
    });
  if (isRenamed(resourceNameOf)) return true;
  const field = base.items.find((item) => IDENTIFIER.test(item.key ?? ''))?.key;
  // The name at the top of `package.json` names no record, and a list finds its own replaced objects.
  if (field === undefined && key === undefined) return false;
  return isRenamed((map) => scalarIn(map, field ?? 'name')) && doChangesTouch(versions);
}

function doChangesTouch(versions: ThreeWay<CollectionNode>): boolean {
  return mergeLines(mapVersions(versions, ({ text }) => text)) === null;
}

/**
 * Checks for items that one side has moved into a new item, as by indenting them below a new key,
 * while the other side added an item beside them. Nothing says whether that belongs inside, too.
 */
function isWrappedAndExtended(units: Units, versions: ThreeWay<CollectionNode>): boolean {
  const addedBy = (side: MergeSide): Units => units.filter((unit) => onlySideOf(unit) === side);
  const labelOf = ({ key = '', value }: DataItem): string => `${key} ${value.id}`;
  const isWrappedBy = (side: MergeSide): boolean => {
    const kept = new Set(versions[side].items.map(labelOf));
    const gone = new Set(versions.base.items.map(labelOf).filter((label) => !kept.has(label)));
    const hasGone = (node: DataNode): boolean =>
      node.kind !== 'scalar' &&
      node.items.some((item) => gone.has(labelOf(item)) || hasGone(item.value));
    return gone.size > 0 && addedBy(side).some((unit) => hasGone(unit[side]!.value));
  };
  return (
    MERGE_SIDES.every((side) => addedBy(side).length > 0) &&
    MERGE_SIDES.some(isWrappedBy) &&
    doChangesTouch(versions)
  );
}

/**
 * Makes one item of two new ones with the same name, at the later side's position. Null if an old
 * item has got the name of another item, or if the items may belong to the flags before them.
 */
function withNamesakesPaired(units: Units, versions: ThreeWay<CollectionNode>): Units | null {
  const isChangedBy = (side: MergeSide) => (unit: AlignedItem) =>
    unit[side] !== undefined && unit[side].value.id !== unit.base?.value.id;
  if (!MERGE_SIDES.every((side) => units.some(isChangedBy(side)))) return units;
  const namesOf = namerOf(versions);
  const [one, other] = MERGE_SIDES.map((side) =>
    recordsByName(units, (unit) => (unit[side] === undefined ? [] : namesOf(unit[side]))),
  );
  const hasFlags = versions.later.items.some(({ value }) => isFlag(value));
  const paired = new Map<AlignedItem, readonly AlignedItem[]>();
  for (const [name, [earlier, ...more]] of one!) {
    const [later, ...others] = other!.get(name) ?? [];
    if (earlier === undefined || later === undefined || earlier === later) continue;
    if (more.length + others.length > 0 || paired.has(earlier) || paired.has(later)) continue;
    if (!isChangedBy('earlier')(earlier) || !isChangedBy('later')(later)) continue;
    if (earlier.earlier!.value.id === later.later!.value.id) continue;
    if (hasFlags || onlySideOf(earlier) === undefined || onlySideOf(later) === undefined)
      return null;
    paired.set(earlier, []).set(later, [{ ...later, earlier: earlier.earlier }]);
  }
  return units.flatMap((unit) => paired.get(unit) ?? unit);
}

function namerOf({ earlier, later }: ThreeWay<CollectionNode>): NamesOf {
  const keys = new Set<string>();
  for (const { key = '', value } of [...later.items, ...earlier.items].flatMap(fieldsOf))
    if (value.kind === 'scalar' && keys.size < FIELDS_MAX) keys.add(key);
  const fields = namingFields([...keys], (field) =>
    [earlier, later].map(({ items }) => items.map(({ value }) => scalarIn(value, field))),
  );
  return ({ value }) => {
    if (value.kind === 'scalar') {
      const text = unquoted(value);
      return [SCALAR_NAME, MOUNT_POINT].flatMap((pattern) => pattern.exec(text)?.[0] ?? []);
    }
    if (resourceNameOf(value) !== '') return [resourceNameOf(value)];
    return fields.flatMap((field) => {
      const name = scalarIn(value, field);
      return name === '' ? [] : `${field} ${name}`;
    });
  };
}

/** What identifies an object of Kubernetes. Empty for other values. */
function resourceNameOf(node: DataNode): string {
  const metadata = valueIn(node, 'metadata');
  const name = scalarIn(metadata, 'name');
  return name === '' ? '' : [scalarIn(node, 'kind'), scalarIn(metadata, 'namespace'), name].join();
}

/** The side that has added an item, unless both have. */
function onlySideOf(unit: AlignedItem): MergeSide | undefined {
  if (unit.base !== undefined) return undefined;
  return MERGE_SIDES.find((side) => unit[otherSide(side)] === undefined);
}

/** A description may use the same words, so in an object only a whole key or value counts. */
function isRefusal(node: DataNode): boolean {
  if (node.kind === 'scalar') return REFUSAL.test(node.text);
  const words = node.items.flatMap(({ key = '', value }) => [key, unquoted(value)]);
  return words.some((word) => REFUSAL.exec(word)?.[0] === word);
}

/** Only the authors know which of two new steps, rules or arguments has to come first. */
function withRivalStepsDisputed(units: Units, key: string): Units {
  const isArguments = ARGUMENTS_KEY.test(key);
  const isNewRefusal = (unit: AlignedItem): boolean =>
    unit.base === undefined && isRefusal(latestVersionOf(unit).value);
  const isOrdered = isArguments || STEPS_KEY.test(key) || RULES_KEY.test(key);
  if (!isOrdered && !units.some(isNewRefusal)) return units;
  const runs: AlignedItem[][] = [[]];
  for (const unit of units) {
    if (unit.base === undefined) runs.at(-1)!.push(unit);
    else runs.push([unit], []);
  }
  return runs.flatMap((run) => {
    const firsts = MERGE_SIDES.flatMap((side) => run.find((one) => onlySideOf(one) === side) ?? []);
    const areFlags = isArguments && firsts.every((one) => isFlag(latestVersionOf(one).value));
    if (firsts.length < 2 || areFlags) return run;
    return run.map((unit): AlignedItem =>
      onlySideOf(unit) === undefined ? unit : { ...unit, isDisputed: true },
    );
  });
}
