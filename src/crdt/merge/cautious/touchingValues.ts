/**
 * Finds values of JSON, YAML or TOML that the two sides have changed on the same or neighbouring lines.
 * Two such changes can each be right and be wrong together, like a firewall rule's port and its source.
 * This is part of `MERGE_RULES.values`, so a change here needs a new mark.
 */
import { lowerBound } from '../../../core/collections.js';
import {
  lineReplacements,
  mapVersions,
  MERGE_SIDES,
  type MergeSide,
  type ThreeWay,
} from '../common/merged.js';
import { isInAllVersions } from '../common/records.js';
import type { AlignedItem } from '../data/alignItems.js';
import {
  ValueInterner,
  type CollectionNode,
  type DataItem,
  type DataNode,
} from '../data/dataTree.js';
import { readData } from '../data/mergeData.js';
import { alignRecords } from './alignRecords.js';

/** Positions in the text of the base. */
type Span = readonly [start: number, end: number];

/** An item of the base that was changed or removed. Additions and moves change no item. */
interface ChangedValue {
  readonly span: Span;
  readonly by: MergeSide | 'both';
}

interface Alignment extends ThreeWay<CollectionNode> {
  readonly units: readonly AlignedItem[];
}

/** False if the sides have only changed the very same values, which the merge by values lists. */
export function hasTouchingValues(path: string, texts: ThreeWay<string>, rules: number): boolean {
  const places = placesRewrittenByBoth(texts);
  if (places.length === 0) return false;
  const ids = new ValueInterner();
  const roots = mapVersions(texts, (text) => readData(path, text, ids)?.root);
  if (!isInAllVersions(roots)) return false;
  const only = mapVersions(roots, ({ items }) => (items.length === 1 ? items[0] : undefined));
  const documents = isInAllVersions(only)
    ? { ...roots, units: [only] }
    : align(roots, undefined, rules);
  if (documents === null) return false;
  const authors = places.map(() => new Set<ChangedValue['by']>());
  for (const { span, by } of changedValues(documents, 0, rules)) {
    let at = lowerBound(places.length, (each) => places[each]![1] <= span[0]);
    for (; at < places.length && places[at]![0] < span[1]; at += 1) authors[at]!.add(by);
  }
  return authors.some(({ size }) => size > 1);
}

/**
 * The places of Git's conflicts, without those at which a side only adds lines. So a long list to which
 * both sides append isn't parsed here.
 */
function placesRewrittenByBoth(texts: ThreeWay<string>): readonly Span[] {
  const { base } = texts;
  const edits = MERGE_SIDES.flatMap((side) =>
    lineReplacements(base, texts[side]).map((edit) => ({ ...edit, side })),
  ).sort((a, b) => a.range[0] - b.range[0]);
  const places: { start: number; end: number; rewriters: Set<MergeSide> }[] = [];
  for (const { range, by, side } of edits) {
    const [start, end] = range;
    if (start > (places.at(-1)?.end ?? -1)) places.push({ start, end, rewriters: new Set() });
    const place = places.at(-1)!;
    place.end = Math.max(place.end, end);
    const old = base.slice(start, end);
    // In JSON, the line above an addition may need a comma.
    if (old !== '' && !by.startsWith(`${old.trimEnd()},\n`)) place.rewriters.add(side);
  }
  return places.filter(({ rewriters }) => rewriters.size > 1).map(({ start, end }) => [start, end]);
}

/** Null unless the versions are lists or maps whose items can be paired. */
function align(
  versions: ThreeWay<DataNode | undefined>,
  key: string | undefined,
  rules: number,
): Alignment | null {
  const { base, earlier, later } = versions;
  if (base === undefined || base.kind === 'scalar') return null;
  if (earlier?.kind !== base.kind || later?.kind !== base.kind) return null;
  const order = alignRecords({ base, earlier, later }, key, rules);
  return 'units' in order ? { base, earlier, later, units: order.units } : null;
}

/** `offset` is where the list or map begins in the base. */
function* changedValues(
  alignment: Alignment,
  offset: number,
  rules: number,
): Iterable<ChangedValue> {
  const unitOf = new Map(alignment.units.map((unit) => [unit.base, unit]));
  const nameOf = ({ key, value }: DataItem): string => `${value.id} ${key}`;
  const names = mapVersions(alignment, ({ items }) => new Set(items.map(nameOf)));
  for (const [item, start] of itemsWithStarts(alignment.base, offset)) {
    // The units leave out an item that one side has removed, unless the other has edited it.
    const unit =
      unitOf.get(item) ?? mapVersions(names, (all) => (all.has(nameOf(item)) ? item : undefined));
    const values = mapVersions(unit, (each) => each?.value);
    const { base, earlier, later } = mapVersions(values, (value) => value?.id);
    if (earlier === later) continue;
    const valueStart = start + item.name.length;
    const inner = align(values, item.key, rules);
    if (inner !== null) yield* changedValues(inner, valueStart, rules);
    else {
      const by = earlier === base ? 'later' : later === base ? 'earlier' : 'both';
      yield { span: [start, valueStart + item.value.text.length], by };
    }
  }
}

function* itemsWithStarts(
  { open, head, items, separator }: CollectionNode,
  offset: number,
): Iterable<readonly [DataItem, number]> {
  let at = offset + open.length + head.length;
  for (const item of items) {
    const { gap = '', above, name, value, middle, tail } = item;
    at += gap.length + above.length;
    yield [item, at];
    at += name.length + value.text.length + middle.length + separator.length + tail.length;
  }
}
