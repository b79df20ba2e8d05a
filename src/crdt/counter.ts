/**
 * Counter: the exact sum of increments and decrements.
 *
 * Applying an op twice would count it twice, so callers must apply each op once; a log holds each
 * commit only once. Detecting duplicates here would need a stamp for every increment. One stamp per
 * log isn't enough: both branches of a forked log can count, and then the result would
 * depend on the order of arrival.
 *
 * Format: an integer of at most 53 bits and a sign.
 */
import { asArray, asText, type Canonical } from '../core/encoding/canonical.js';
import { WnError } from '../core/errors.js';
import type { Stamp } from '../core/model/hlc.js';
import type { FieldType } from './types.js';
import { decodeStamp, encodeStamp, newerStamp } from './versions.js';

export interface CounterState {
  readonly sum: bigint;
  readonly newest: Stamp | null;
}

const EMPTY: CounterState = { sum: 0n, newest: null };

/** Throws `invalid` if the step isn't an exact integer. */
export function counterIncrementArg(value: Canonical): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value)) {
    throw new WnError('invalid', 'a counter changes by an integer below 2^53; nothing was changed');
  }
  return value;
}

/** The value is a number if that is exact, else decimal text. */
export const counter: FieldType<CounterState, number, number | string> = {
  name: 'counter',
  number: 2,
  empty: () => EMPTY,
  decode: counterIncrementArg,
  encode: (delta) => delta,
  restamp: (delta) => delta,

  apply: (state, delta, at) => ({
    sum: state.sum + BigInt(delta),
    newest: newerStamp(state.newest, at),
  }),

  value({ sum, newest }) {
    if (newest === null) return undefined;
    const shown = Number(sum);
    return Number.isSafeInteger(shown) ? shown : String(sum);
  },

  losers: () => [],
  newest: (state) => state.newest,
  isEmpty: (state) => state.sum === 0n,

  check: (_state, delta) => void counterIncrementArg(delta),

  encodeState: ({ sum, newest }) => [newest === null ? null : encodeStamp(newest), String(sum)],

  decodeState(value) {
    const [newest, sum] = asArray(value, 'state of a counter', 2);
    const digits = asText(sum, 'sum of a counter');
    if (!/^(0|-?[1-9][0-9]*)$/.test(digits))
      throw new WnError('invalid', 'a sum that is no integer');
    return { sum: BigInt(digits), newest: newest === null ? null : decodeStamp(newest) };
  },
};
