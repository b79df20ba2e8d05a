/**
 * Register: the last writer wins by stamp, and concurrent losers are kept (a multi-value register
 * that shows its newest value). A write names the stamps that it replaces. This also replaces
 * everything that their logs had written here before (`versions.ts`). So duplicates, and writes
 * that arrive after their replacement, change nothing. Only one stamp per log has to be stored for
 * replaced writes.
 *
 * If a replacement is void, the replaced write is shown again. One case is approximate: a void
 * write B replaced A, and a live write C of a third log replaced B. Then A is listed as a loser. An
 * extra line in `wn conflicts` is better than a value that vanishes unnoticed.
 *
 * Format: `[replaces, value]`, or `[replaces]` to unset the field.
 */
import { compareStrings } from '../core/collections.js';
import { asArray, type Canonical } from '../core/encoding/canonical.js';
import type { Stamp } from '../core/model/hlc.js';
import type { FieldType } from './types.js';
import { asValue, checkFieldValueSize, valueKey, type Value } from './value.js';
import {
  covers,
  decodeStampRefs,
  decodeStamp,
  decodeVersionVector,
  encodeStampRefs,
  encodeStamp,
  encodeVersionVector,
  join,
  EMPTY_VERSION_VECTOR,
  stampsEarlierThan,
  type VersionVector,
} from './versions.js';

export interface RegisterEntry {
  readonly at: Stamp;
  /** Undefined means unset, which is a write like any other. */
  readonly value: Value | undefined;
}

export interface RegisterState {
  /** Writes that no other write has replaced, newest first. */
  readonly entries: readonly RegisterEntry[];
  readonly replaced: VersionVector;
}

export interface RegisterArg {
  readonly replaces: readonly Stamp[];
  readonly value: Value | undefined;
}

const EMPTY: RegisterState = { entries: [], replaced: EMPTY_VERSION_VECTOR };

/** Creates a write that makes `value` the only one. Undefined unsets the field. */
export function registerWriteArg(state: RegisterState, value: Value | undefined): RegisterArg {
  return { replaces: state.entries.map((entry) => entry.at), value };
}

export const register: FieldType<RegisterState, RegisterArg> = {
  name: 'register',
  number: 0,
  empty: () => EMPTY,

  decode(arg, own) {
    const parts = asArray(arg, 'argument of a register');
    asArray(parts, 'argument of a register', parts.length === 1 ? 1 : 2);
    return {
      replaces: decodeStampRefs(parts[0], own),
      value: parts.length === 1 ? undefined : asValue(parts[1]),
    };
  },

  encode: ({ replaces, value }, own) =>
    value === undefined
      ? [encodeStampRefs(replaces, own)]
      : [encodeStampRefs(replaces, own), value],

  restamp: ({ replaces, value }, to) => ({ replaces: replaces.flatMap(to), value }),

  apply(state, { replaces, value }, at) {
    const replaced = join(state.replaced, stampsEarlierThan(at, replaces));
    const entries = state.entries.filter((entry) => !covers(replaced, entry.at));
    if (covers(replaced, at)) return { entries, replaced };
    return { entries: insert(entries, { at, value }), replaced };
  },

  value: (state) => state.entries[0]?.value,

  losers({ entries }) {
    const [winner, ...others] = entries;
    if (winner === undefined || others.length === 0) return [];
    const kept = contentKey(winner);
    return others.filter((entry) => contentKey(entry) !== kept);
  },

  newest: (state) => state.entries[0]?.at ?? null,
  isEmpty: (state) => state.entries.every((entry) => entry.value === undefined),

  check(_state, { value }) {
    if (value !== undefined) checkFieldValueSize(value);
  },

  encodeState: ({ entries, replaced }) => [
    entries.map(({ at, value }): Canonical =>
      value === undefined ? [encodeStamp(at)] : [encodeStamp(at), value],
    ),
    encodeVersionVector(replaced),
  ],

  decodeState(value) {
    const [entries, replaced] = asArray(value, 'state of a register', 2);
    return {
      entries: asArray(entries, 'entries').map((entry) => {
        const parts = asArray(entry, 'entry');
        return {
          at: decodeStamp(parts[0]),
          value: parts.length === 1 ? undefined : asValue(parts[1]),
        };
      }),
      replaced: decodeVersionVector(replaced),
    };
  },
};

/**
 * Inserts a write in order. Two different writes with the same stamp come from a forked log. Both
 * are kept, ordered by their bytes, so that the result is the same on every device.
 */
function insert(entries: readonly RegisterEntry[], fresh: RegisterEntry): readonly RegisterEntry[] {
  if (entries.length === 0) return [fresh];
  let index = 0;
  for (const entry of entries) {
    const order =
      compareStrings(fresh.at, entry.at) || compareStrings(contentKey(fresh), contentKey(entry));
    if (order === 0) return entries;
    if (order > 0) break;
    index++;
  }
  return entries.toSpliced(index, 0, fresh);
}

/** No value has an empty key, so an unset only equals another unset. */
function contentKey({ value }: RegisterEntry): string {
  return value === undefined ? '' : valueKey(value);
}
