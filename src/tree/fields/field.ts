/**
 * Field values of the tree layer, and how they merge. Plain data with equality and order. `crdt`
 * has their operations and state, `yaml.ts` their spelling in a file.
 */
import { toBase32 } from '../../core/bytes.js';
import { assert } from '../../core/errors.js';
import type { ShownField } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import { numericValueOf } from './yaml.js';

export type Scalar = null | boolean | number | string;

/**
 * A value that a field can hold. Numbers are finite. A number that was typed otherwise than it
 * prints is a string (`yaml.ts`), and so is a date. The order of a list is part of the value; that
 * of a map's keys isn't, since canonical encoding sorts them.
 */
export type FieldValue = Scalar | readonly FieldValue[] | ReadonlyMap<string, FieldValue>;

/** A merge type for concurrent writes of a field, named as in the registry in `crdt`. */
export type CrdtName = 'register' | 'set' | 'counter';

export type Field =
  | { readonly crdt: 'register'; readonly value: FieldValue }
  /** Unordered; a duplicate counts once. */
  | { readonly crdt: 'set'; readonly value: readonly FieldValue[] }
  | { readonly crdt: 'counter'; readonly value: number };

/** A field as shown: its value, or that it was unset. */
export type FieldOrUnset = Field | 'unset';

/** An unset field is a register. Null for a key that is no field. */
export function crdtOfShown(shown: FieldOrUnset | undefined): CrdtName | null {
  return shown === 'unset' ? 'register' : (shown?.crdt ?? null);
}

export const KEY_BYTES_MAX = 255;
// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const UNPRINTABLE = /[\u0000-\u001f\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]|[\ud800-\udfff]/u;

export function isPrintable(text: string): boolean {
  return !UNPRINTABLE.test(text);
}

/** Whether a field can have this name: one line of text, at most 255 bytes. */
export function isValidFieldKey(key: string): boolean {
  return key !== '' && isPrintable(key) && Buffer.byteLength(key) <= KEY_BYTES_MAX;
}

export function isScalar(value: FieldValue): value is Scalar {
  return value === null || typeof value !== 'object';
}

export function isList(value: FieldValue): value is readonly FieldValue[] {
  return Array.isArray(value);
}

export function isMap(value: FieldValue): value is ReadonlyMap<string, FieldValue> {
  return value instanceof Map;
}

export function equalValues(a: FieldValue, b: FieldValue): boolean {
  return compareValues(a, b) === 0;
}

/** A total order: null, booleans, numbers, strings by UTF-16 unit, lists, maps. */
export function compareValues(a: FieldValue, b: FieldValue): number {
  const byKind = kindOf(a) - kindOf(b);
  if (byKind !== 0) return byKind;
  if (isScalar(a) || isScalar(b)) return compareScalars(a as Scalar, b as Scalar);
  return compareLists(partsOf(a), partsOf(b));
}

function compareScalars(a: Scalar, b: Scalar): number {
  if (a === b || a === null || b === null) return 0;
  return a < b ? -1 : 1;
}

function compareLists(a: readonly FieldValue[], b: readonly FieldValue[]): number {
  for (const [index, left] of a.entries()) {
    const right = b[index];
    if (right === undefined) return 1;
    const order = compareValues(left, right);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

/** A list's elements; a map's keys, sorted, each with its value after it. */
function partsOf(value: FieldValue): readonly FieldValue[] {
  if (isMap(value)) return sortedEntries(value).flat();
  assert(isList(value), () => `expected a list or a map, got a ${typeof value}`);
  return value;
}

function kindOf(value: FieldValue): number {
  const kind = value === null ? 'null' : isList(value) ? 'list' : typeof value;
  return ['null', 'boolean', 'number', 'string', 'list', 'object'].indexOf(kind);
}

export function sortedEntries(
  map: ReadonlyMap<string, FieldValue>,
): readonly (readonly [string, FieldValue])[] {
  return [...map].sort(([a], [b]) => compareScalars(a, b));
}

/** Distinct elements in order; what a set prints as. */
export function sortedSet(elements: readonly FieldValue[]): readonly FieldValue[] {
  const sorted = [...elements].sort(compareValues);
  return sorted.filter((element, index) => {
    const before = sorted[index - 1];
    return before === undefined || !equalValues(before, element);
  });
}

/** Compares type and value, ignoring the order of a set's elements. */
export function equalFields(a: Field, b: Field): boolean {
  if (a.crdt !== b.crdt) return false;
  if (a.crdt !== 'set' || b.crdt !== 'set') return equalValues(a.value, b.value);
  return equalValues(sortedSet(a.value), sortedSet(b.value));
}

/** Like `equalFields`, but a field may also be unset, or undefined if it was never written. */
export function equalFieldsOrUnset(
  a: FieldOrUnset | undefined,
  b: FieldOrUnset | undefined,
): boolean {
  if (a === undefined || a === 'unset' || b === undefined || b === 'unset') return a === b;
  return equalFields(a, b);
}

/**
 * Reads a value from a file as a field of the given type. For a set, a scalar is its only element,
 * and null means empty. A value that doesn't fit, such as a word for a counter, becomes a register:
 * it is kept, and the schema check reports it.
 */
export function asField(value: FieldValue, crdt: CrdtName): Field {
  const count = crdt === 'counter' ? numericValueOf(value) : null;
  if (crdt === 'counter' && Number.isSafeInteger(count)) return { crdt, value: Number(count) };
  if (crdt === 'set' && !isMap(value)) {
    return { crdt, value: isList(value) ? value : value === null ? [] : [value] };
  }
  return { crdt: 'register', value };
}

/**
 * Converts a value that any peer may have written into one that a file can show. Bytes become
 * base32.
 */
export function toFieldValue(value: Value): FieldValue {
  if (value instanceof Uint8Array) return toBase32(value);
  if (Array.isArray(value)) return (value as readonly Value[]).map(toFieldValue);
  if (value instanceof Map) {
    const map = value as ReadonlyMap<string, Value>;
    return new Map([...map].map(([key, part]) => [key, toFieldValue(part)]));
  }
  return value as Scalar;
}

/** For `--json`: maps become objects, `__proto__` an ordinary key of theirs. */
export function toJson(value: FieldValue): unknown {
  if (isList(value)) return value.map(toJson);
  if (isMap(value)) return Object.fromEntries([...value].map(([key, part]) => [key, toJson(part)]));
  return value;
}

/** The inverse of `toJson`. `undefined` counts as null. */
export function fromJson(value: unknown): FieldValue {
  if (Array.isArray(value)) return value.map(fromJson);
  if (typeof value !== 'object' || value === null) return (value ?? null) as Scalar;
  return new Map(Object.entries(value).map(([key, part]) => [key, fromJson(part)]));
}

export interface FieldEdits {
  /** New values of the fields that the user changed. */
  readonly set: ReadonlyMap<string, Field>;
  readonly unset: ReadonlySet<string>;
}

export function asShown({ type, value }: Pick<ShownField, 'type' | 'value'>): FieldOrUnset {
  return value === undefined ? 'unset' : ({ crdt: type.name, value: toFieldValue(value) } as Field);
}
