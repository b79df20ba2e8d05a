/** Finds the fields that name records, and two records that have got one name. */
import { IDENTIFIER } from '../common/records.js';

const NAME =
  /^(?:host|user|login|slug|alert|sku|e-?mail|(?:host|user|job|service|container)?[_ -]?name)$/i;
/** Many records may have the same date or time. */
const TIME = /^\d{1,4}[-/.]\d\d?[-/.]\d{1,4}(?![.\d])|^\d\d?:\d\d/;

/**
 * The fields whose values name records: ids, names, and the first field. A field names
 * nothing if an author has repeated one of its values. `valuesOf` gives these for each version.
 */
export function namingFields(
  fields: readonly string[],
  valuesOf: (field: string) => readonly (readonly string[])[],
): readonly string[] {
  const isNamed = (field: string): boolean => IDENTIFIER.test(field) || NAME.test(field);
  return fields
    .filter((field, at) => at === 0 || isNamed(field))
    .filter((field) =>
      valuesOf(field).every((all) => {
        const values = all.filter((value) => value !== '');
        const isTime = !isNamed(field) && values.some((value) => TIME.test(value));
        return !isTime && new Set(values).size === values.length;
      }),
    );
}

/** For each name, the records that have it. */
export function recordsByName<Item>(
  records: readonly Item[],
  namesOf: (record: Item) => readonly string[],
): ReadonlyMap<string, readonly Item[]> {
  const pairs = records.flatMap((record) => namesOf(record).map((name) => ({ name, record })));
  const groups = Map.groupBy(pairs, ({ name }) => name);
  return new Map([...groups].map(([name, all]) => [name, all.map(({ record }) => record)]));
}
