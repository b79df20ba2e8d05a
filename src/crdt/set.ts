/**
 * Observed-remove set (Shapiro, Preguiça et al., 2011). Each add gives the element a tag, the op's
 * stamp. A remove names the tags that its author saw. An element is in the set while it has a tag,
 * so an add wins over a concurrent remove.
 *
 * For each element the state keeps the newest tag of each log, and the removed part of each log
 * (`versions.ts`). The latter stays after the element is gone. So the state grows with the number
 * of distinct elements, not with the history. In return, duplicates and the order of ops don't
 * matter, even if an author names tags that it can't have seen.
 *
 * Format: `[adds, removes]`, with values to add and `[value, tags]` to remove.
 */
import { compareStrings } from '../core/collections.js';
import { asArray, encodeCanonical, type Canonical } from '../core/encoding/canonical.js';
import { type Stamp } from '../core/model/hlc.js';
import { OP_GROUP_BYTES_TARGET, SET_ELEMENTS_MAX } from '../core/limits.js';
import type { FieldType } from './types.js';
import { asValue, checkFieldValueSize, valueKey, type Value, fieldTooLarge } from './value.js';
import {
  covers,
  decodeStampRefs,
  decodeStamp,
  decodeVersionVector,
  encodeStampRefs,
  encodeStamp,
  encodeVersionVector,
  join,
  newerStamp,
  EMPTY_VERSION_VECTOR,
  stampsEarlierThan,
  type VersionVector,
} from './versions.js';

interface Element {
  readonly value: Value;
  /** Current tags. The element is in the set if there is at least one. */
  readonly tags: VersionVector;
  readonly removed: VersionVector;
}

export interface SetState {
  /** By the value's key. Includes removed elements. */
  readonly elements: ReadonlyMap<string, Element>;
  readonly newest: Stamp | null;
}

export interface SetArg {
  readonly adds: readonly Value[];
  readonly removes: readonly { readonly value: Value; readonly tags: readonly Stamp[] }[];
}

const EMPTY: SetState = { elements: new Map(), newest: null };

export function add(values: readonly Value[]): SetArg {
  return { adds: values, removes: [] };
}

/** Ignores values that aren't in the set. */
export function remove(state: SetState, values: readonly Value[]): SetArg {
  const seen = values.flatMap((value) => {
    const element = state.elements.get(valueKey(value));
    return element !== undefined && element.tags.size > 0 ? [element] : [];
  });
  return {
    adds: [],
    removes: seen.map(({ value, tags }) => ({ value, tags: [...tags.values()].sort() })),
  };
}

export const set: FieldType<SetState, SetArg, readonly Value[]> = {
  name: 'set',
  number: 1,
  empty: () => EMPTY,

  decode(arg, own) {
    const [adds, removes] = asArray(arg, 'argument of a set', 2);
    return {
      adds: asArray(adds, 'elements to add').map(asValue),
      removes: asArray(removes, 'elements to remove').map((item) => {
        const [value, tags] = asArray(item, 'element to remove', 2);
        return { value: asValue(value), tags: decodeStampRefs(tags, own) };
      }),
    };
  },

  encode: ({ adds, removes }, own) => [
    adds,
    removes.map(({ value, tags }): Canonical => [value, encodeStampRefs(tags, own)]),
  ],

  restamp: ({ adds, removes }, to) => ({
    adds,
    removes: removes.map(({ value, tags }) => ({ value, tags: tags.flatMap(to) })),
  }),

  apply(state, { adds, removes }, at) {
    const elements = new Map(state.elements);
    for (const { value, tags } of removes) {
      update(elements, value, (element) => withRemoved(element, stampsEarlierThan(at, tags)));
    }
    for (const value of adds) update(elements, value, (element) => withTag(element, at));
    return { elements, newest: newerStamp(state.newest, at) };
  },

  /** Sorted by `byValue`. A set that became empty shows as an empty list. */
  value(state) {
    if (state.newest === null) return undefined;
    return present(state)
      .map((element) => element.value)
      .sort(byValue);
  },

  losers: () => [],
  newest: (state) => state.newest,
  isEmpty: (state) => present(state).length === 0,

  check(state, arg) {
    for (const value of arg.adds) checkFieldValueSize(value);
    checkCount(state, arg);
    const { byteLength } = encodeCanonical(set.encode(arg, ''));
    if (byteLength > OP_GROUP_BYTES_TARGET) {
      const why = `one change of a set takes ${byteLength} bytes, over ${OP_GROUP_BYTES_TARGET}`;
      throw fieldTooLarge(why, 'add or remove fewer elements at once');
    }
  },

  encodeState: ({ elements, newest }) => [
    newest === null ? null : encodeStamp(newest),
    [...elements.keys()].sort().map((key): Canonical => {
      const { value, tags, removed } = elements.get(key) as Element;
      return [value, encodeVersionVector(tags), encodeVersionVector(removed)];
    }),
  ],

  decodeState(value) {
    const [newest, items] = asArray(value, 'state of a set', 2);
    const elements = asArray(items, 'elements').map((item): [string, Element] => {
      const [raw, tags, removed] = asArray(item, 'element', 3);
      const element = asValue(raw);
      return [
        valueKey(element),
        { value: element, tags: decodeVersionVector(tags), removed: decodeVersionVector(removed) },
      ];
    });
    return {
      elements: new Map(elements),
      newest: newest === null ? null : decodeStamp(newest),
    };
  },
};

function update(
  elements: Map<string, Element>,
  value: Value,
  change: (element: Element) => Element,
): void {
  const key = valueKey(value);
  const element = elements.get(key) ?? {
    value,
    tags: EMPTY_VERSION_VECTOR,
    removed: EMPTY_VERSION_VECTOR,
  };
  const changed = change(element);
  if (changed !== element) elements.set(key, changed);
}

function withRemoved(element: Element, tags: readonly Stamp[]): Element {
  const removed = join(element.removed, tags);
  if (removed === element.removed) return element;
  const standing = [...element.tags].filter(([, tag]) => !covers(removed, tag));
  return { ...element, removed, tags: new Map(standing) };
}

function withTag(element: Element, tag: Stamp): Element {
  if (covers(element.removed, tag) || covers(element.tags, tag)) return element;
  return { ...element, tags: join(element.tags, [tag]) };
}

function present(state: SetState): readonly Element[] {
  return [...state.elements.values()].filter((element) => element.tags.size > 0);
}

/** Sorts text by code units, as people expect of labels, and other values by their bytes. */
function byValue(a: Value, b: Value): number {
  if (typeof a === 'string' && typeof b === 'string') return compareStrings(a, b);
  return compareStrings(valueKey(a), valueKey(b));
}

function checkCount(state: SetState, { adds, removes }: SetArg): void {
  if (adds.length === 0) return;
  const keys = new Set(present(state).map((element) => valueKey(element.value)));
  for (const { value } of removes) keys.delete(valueKey(value));
  for (const value of adds) keys.add(valueKey(value));
  if (keys.size > SET_ELEMENTS_MAX) {
    const why = `a set of ${keys.size} elements, over ${SET_ELEMENTS_MAX}`;
    throw fieldTooLarge(why, 'remove elements first, or keep them in a file of their own');
  }
}
