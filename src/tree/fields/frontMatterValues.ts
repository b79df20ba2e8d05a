/** Reads and compares the values in a text's front matter, whether or not they are fields. */
import { equalValues, type FieldValue } from './field.js';
import { parseFrontMatterFields } from './frontMatter.js';

export type FrontMatterValues = ReadonlyMap<string, FieldValue | undefined>;

/** Empty if the front matter doesn't parse. */
export function valuesIn(text: string): FrontMatterValues {
  const matter = parseFrontMatterFields(text);
  return new Map(matter.ok ? matter.entries.map(({ key, value }) => [key, value]) : []);
}

export function isSameValue(one: FieldValue | undefined, other: FieldValue | undefined): boolean {
  return one === undefined || other === undefined ? one === other : equalValues(one, other);
}

/** The keys that two versions of a text have changed in different ways, with their values in `theirs`. */
export function contestedValues(base: string, theirs: string, mine: string): FrontMatterValues {
  const [before, other, own] = [valuesIn(base), valuesIn(theirs), valuesIn(mine)];
  const contested = [...new Set([...other.keys(), ...own.keys()])].filter((key) => {
    const [was, a, b] = [before.get(key), other.get(key), own.get(key)];
    return !isSameValue(a, was) && !isSameValue(b, was) && !isSameValue(a, b);
  });
  return new Map(contested.map((key) => [key, other.get(key)]));
}
