/**
 * Tells an edited row or object from a new one in the place of a deleted one. Both look like a
 * change of some fields, but only the new one differs in a field that identifies it.
 */
import { MERGE_SIDES, otherSide, type MergeSide, type ThreeWay } from './merged.js';

/** Names of fields that usually identify objects. */
export const IDENTIFIER = /^_?(?:id|uuid|guid|key)$/i;
const TITLE = /^(?:name|title|task|item|subject|label)$/i;
const STATE =
  /^(?:\[?x?\]?|\[ \]|[yn]|yes|no|true|false|null|open|closed|to ?do|done|[^\p{L}\d]+)$/iu;
const AMOUNT = /^[-+]?\d*[.,]?\d+$/;
/** More fields together would make an ordinary edit look like a new record. */
const KEY_FIELDS_MAX = 3;

export interface RecordField<Item> {
  readonly name: string;
  /** True if numbers here may be names, as years or invoices in a table's first column are. */
  readonly mayNumber: boolean;
  /** Empty if the record lacks the field. */
  readonly valueIn: (record: Item, version: keyof ThreeWay<Item>) => string;
}

/**
 * An id, or else the leading fields up to the first text that sets a record of `base` apart, such
 * as a date and a payee. A name or title counts as the first text. States and amounts don't count.
 */
export function identifyingFields<Item>(
  fields: readonly RecordField<Item>[],
  base: readonly Item[],
): (record: Item) => readonly RecordField<Item>[] {
  const valuesOf = (field: RecordField<Item>): readonly string[] =>
    base.map((record) => field.valueIn(record, 'base'));
  const isUnique = (field: RecordField<Item>): boolean =>
    new Set(valuesOf(field)).size === base.length;
  const id = fields.find((field) => IDENTIFIER.test(field.name) && isUnique(field));
  if (id !== undefined) return () => [id];
  const title = fields.find((field) => TITLE.test(field.name) && isUnique(field));
  const leading: RecordField<Item>[] = [];
  const needed = new Map<Item, number>();
  for (const field of fields) {
    const names = valuesOf(field).filter(
      (value) => !STATE.test(value) && (field.mayNumber || !AMOUNT.test(value)),
    );
    if (2 * names.length <= base.length) continue;
    const isText = names.some((name) => /\p{L}/u.test(name));
    leading.push(isText ? (title ?? field) : field);
    const groups = Map.groupBy(base, (record) =>
      leading.map((each) => each.valueIn(record, 'base')).join('\0'),
    );
    for (const [record, twin] of isText ? groups.values() : []) {
      if (twin === undefined && !needed.has(record!)) needed.set(record!, leading.length);
    }
    if (needed.size === base.length || leading.length === KEY_FIELDS_MAX) break;
  }
  return (record) => leading.slice(0, needed.get(record));
}

/** The side that alone has changed what identifies a record. */
export function sideReplacing<Item>(
  record: ThreeWay<Item>,
  identifying: readonly RecordField<Item>[],
): MergeSide | undefined {
  return MERGE_SIDES.find((side) =>
    identifying.some(({ valueIn }) => {
      const [before, other] = [valueIn(record.base, 'base'), otherSide(side)];
      const isChanged = before !== '' && valueIn(record[side], side) !== before;
      return isChanged && valueIn(record[other], other) === before;
    }),
  );
}

export function isInAllVersions<Item>(item: ThreeWay<Item | undefined>): item is ThreeWay<Item> {
  return item.base !== undefined && item.earlier !== undefined && item.later !== undefined;
}
