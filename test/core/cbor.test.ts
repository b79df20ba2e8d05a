import assert from 'node:assert/strict';
import { decode, encode, rfc8949EncodeOptions } from 'cborg';
import * as fc from 'fast-check';
import { fromHex, toHex } from '../../src/core/bytes.js';
import {
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../src/core/encoding/canonical.js';
import { offsetsOfInnerItems, readFirstItems } from '../../src/core/encoding/cbor.js';
import { isWidenedFloat } from '../../src/core/encoding/cborWriter.js';
import { WnError } from '../../src/core/errors.js';
import { CBOR_DEPTH_MAX } from '../../src/core/limits.js';

const LENIENT = { useMaps: true, allowBigInt: true, rejectDuplicateMapKeys: true } as const;

/** The reader's result, or undefined if it refuses the bytes. Any other error is a bug. */
function read(bytes: Uint8Array): Canonical | undefined {
  try {
    return decodeCanonical(bytes);
  } catch (error) {
    assert.ok(error instanceof WnError && error.code === 'invalid', String(error));
    return undefined;
  }
}

/**
 * States the rule differently: a lenient library reads the bytes and writes the same ones again.
 */
function comesBack(bytes: Uint8Array): boolean {
  try {
    return toHex(encode(decode(bytes, LENIENT), rfc8949EncodeOptions)) === toHex(bytes);
  } catch {
    return false;
  }
}

const value = fc.letrec<{ value: Canonical }>((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.constantFrom(null, true, false),
    fc.integer(),
    fc.maxSafeInteger(),
    fc.bigInt({ min: 2n ** 53n, max: 2n ** 64n - 1n }),
    fc.bigInt({ min: -(2n ** 64n), max: -(2n ** 53n) }),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0),
    fc.float({ noNaN: true, noDefaultInfinity: true }).map((number) => number + 0),
    fc.integer({ min: -2048, max: 2048 }).map((count) => count / 64 + 0),
    fc.string({ unit: 'binary', maxLength: 60 }),
    fc.uint8Array({ maxLength: 40 }),
    fc.array(tie('value'), { maxLength: 5 }),
    fc
      .dictionary(fc.string({ unit: 'binary', maxLength: 5 }), tie('value'), { maxKeys: 5 })
      .map((fields) => new Map(Object.entries(fields))),
  ),
})).value;

describe('canonical CBOR, reading', () => {
  it('finds each item of an inner list without decoding any', async () => {
    const finds = (before: Canonical[], items: Canonical[]): void => {
      const bytes = encodeCanonical([...before, items]);
      const offsets = [...offsetsOfInnerItems(bytes, before.length)];
      const found = offsets.slice(1).map((end, at) => toHex(bytes.subarray(offsets[at], end)));
      assert.deepEqual(
        found,
        items.map((item) => toHex(encodeCanonical(item))),
      );
      assert.throws(() => offsetsOfInnerItems(bytes.subarray(0, -1), before.length), WnError);
    };
    await fc.assert(fc.property(fc.array(value), fc.array(value, { maxLength: 30 }), finds), {
      seed: 1,
    });
  });

  it('gives back every value that was encoded', async () => {
    await fc.assert(
      fc.property(value, (before) => {
        const bytes = encodeCanonical(before);
        assert.equal(toHex(encodeCanonical(decodeCanonical(bytes))), toHex(bytes));
        assert.deepEqual(decodeCanonical(bytes), before);
      }),
      { numRuns: 2_000 },
    );
  });

  it('refuses of changed bytes exactly what has another form', async () => {
    let [accepted, refused] = [0, 0];
    await fc.assert(
      fc.property(value, fc.nat(), fc.nat(255), fc.boolean(), (before, place, byte, cut) => {
        const bytes = Buffer.from(encodeCanonical(before));
        const at = place % bytes.byteLength;
        const changed = cut ? bytes.subarray(0, at) : bytes;
        if (!cut) changed[at] = byte;
        const result = read(changed);
        if (result === undefined) refused++;
        else accepted++;
        // Only this reader refuses data that no canonical value can hold (tags, undefined, other
        // keys).
        if (hasWidenedFloat(changed)) return;
        if (result !== undefined) assert.ok(comesBack(changed) || hasMark(changed), toHex(changed));
        else if (comesBack(changed)) assert.ok(hasForeignKind(decode(changed, LENIENT)));
      }),
      { numRuns: 5_000 },
    );
    assert.ok(accepted > 500 && refused > 500, `${accepted} accepted, ${refused} refused`);
  });

  for (const [what, hex] of [
    ['an integer in a byte too many', '1817'],
    ['a length in a byte too many', '580161'],
    ['an integer as a float', 'f93c00'],
    ['negative zero', 'f98000'],
    ['a float wider than it needs', 'fa3fc00000'],
    ['a subnormal half float that is no power of two', 'f90003'],
    ['not a number', 'f97e00'],
    ['infinity', 'f97c00'],
    ['undefined', 'f7'],
    ['a tag', 'c100'],
    ['an indefinite list', '9fff'],
    ['keys out of order', 'a261620061610 0'.replace(' ', '')],
    ['a key twice', 'a2616100616101'],
    ['a key that is a number', 'a10000'],
    ['a surrogate', '63eda080'],
    ['half a character', '63f09f98'],
    ['bytes behind', '0000'],
    ['nothing', ''],
    ['a count that its bytes cannot hold', '9b0000ffffffffffff'],
    ['a length beyond everything', '5bffffffffffffffff'],
  ] as const) {
    it(`refuses ${what}`, () => assert.equal(read(fromHex(hex)), undefined));
  }

  it(`reads lists nested ${CBOR_DEPTH_MAX} deep, and no deeper`, () => {
    const nested = (depth: number): Uint8Array =>
      Uint8Array.of(...new Array<number>(depth).fill(0x81), 0);
    assert.notEqual(read(nested(CBOR_DEPTH_MAX)), undefined);
    assert.equal(read(nested(CBOR_DEPTH_MAX + 1)), undefined);
  });

  it('reads the first items of a list, whatever follows them', () => {
    const items = ['a', null, [1, 2], ...new Array<number>(30).fill(7)];
    const bytes = encodeCanonical(items);
    assert.deepEqual(readFirstItems(bytes, 3), items.slice(0, 3));
    assert.deepEqual(readFirstItems(bytes.subarray(0, 8), 3), items.slice(0, 3));
    for (const other of [bytes.subarray(0, 7), encodeCanonical([1, 2]), encodeCanonical('abcd')])
      assert.throws(() => readFirstItems(other, 3), { code: 'invalid' });
  });
});

/** The library drops a byte order mark at the beginning of a string. */
/** The library has another form for these. */
function hasWidenedFloat(bytes: Uint8Array): boolean {
  const has = (found: unknown): boolean =>
    found instanceof Map || Array.isArray(found)
      ? [...found.values()].some(has)
      : typeof found === 'number' && isWidenedFloat(found);
  try {
    return has(decode(bytes, LENIENT));
  } catch {
    return false;
  }
}

function hasMark(bytes: Uint8Array): boolean {
  return toHex(bytes).includes('efbbbf');
}

function hasForeignKind(found: unknown): boolean {
  if (found === undefined) return true;
  if (typeof found === 'number') return !Number.isFinite(found);
  if (found === null || found instanceof Uint8Array || typeof found !== 'object') return false;
  if (Array.isArray(found)) return found.some(hasForeignKind);
  if (!(found instanceof Map)) return true;
  return [...found].some(([key, item]) => typeof key !== 'string' || hasForeignKind(item));
}
