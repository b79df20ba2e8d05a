import assert from 'node:assert/strict';
import { asText, type Canonical } from '../../src/core/encoding/canonical.js';
import {
  flag,
  id,
  list,
  enumByName,
  optional,
  record,
  uint,
  union,
  validated,
  enumByIndex,
  type Codec,
} from '../../src/core/encoding/codec.js';

const ID = 'ab'.repeat(32);
const NOTE: Codec<string | undefined> = {
  encode: (value) => value ?? null,
  decode: (value) => asText(value, 'note'),
  absent: 'undefined',
};

const SHAPE = union(
  'shape',
  'kind',
  {
    dot: { at: list('numbers', uint('number'), 2, 1), of: id('owner') },
    line: { isLong: flag, note: NOTE },
    text: {
      size: enumByIndex('size', ['small', 'large']),
      face: optional(enumByName('face', ['a', 'b'])),
    },
  },
  4,
);

describe('a format given as a table', () => {
  it('is a list: the number of the kind, then the fields in their order', () => {
    const bytes = Buffer.from(ID, 'hex');
    const cases: readonly [Parameters<typeof SHAPE.encode>[0], Canonical][] = [
      [{ kind: 'dot', at: [1, 2], of: ID }, [4, [1, 2], bytes]],
      [{ kind: 'line', isLong: true, note: 'x' }, [5, true, 'x']],
      [{ kind: 'line', isLong: false, note: undefined }, [5, false]],
      [{ kind: 'text', size: 'large', face: 'b' }, [6, 1, 'b']],
      [{ kind: 'text', size: 'small' }, [6, 0]],
    ];
    for (const [value, parts] of cases) {
      assert.deepEqual(SHAPE.encode(value), parts);
      assert.deepEqual(SHAPE.decode(parts), value);
    }
  });

  it('refuses what the table doesn’t have', () => {
    const wrong: readonly Canonical[] = [
      null,
      [],
      [3, [1], Buffer.alloc(32)],
      [7],
      [4, [1]],
      [4, [], Buffer.alloc(32)],
      [4, [1, 2, 3], Buffer.alloc(32)],
      [4, [1], Buffer.alloc(31)],
      [5, true, 'x', 'y'],
      [6, 2],
      [6, 0, 'c'],
    ];
    for (const parts of wrong) assert.throws(() => SHAPE.decode(parts), { code: 'invalid' });
  });

  it('can have conditions', () => {
    const even = validated(record('one', { n: uint('n') }), ({ n }) => n % 2 === 0, 'odd');
    assert.deepEqual(even.decode([4]), { n: 4 });
    assert.throws(() => even.decode([3]), { code: 'invalid', message: 'odd' });
  });
});
