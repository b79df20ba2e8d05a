/** Finds the children of a folder by name, while they aren't written to the index yet. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { PRESENCE_MARKER } from '../../../src/repo/index/records.js';
import { key, Tables } from '../../../src/repo/index/tables.js';
import { SimKeyValue } from '../../sim/keyvalue.js';

const id = (number: number): string => number.toString(16).padStart(32, '0');
const keysWith = (tables: Tables, prefix: string): readonly string[] =>
  Array.from(tables.prefix(prefix), ([at]) => at);

const NAMES = ['a', 'ab', 'a\0b', 'p\u0001', ''];
const STEP = fc.record({
  does: fc.constantFrom('put', 'put', 'put', 'remove', 'flush'),
  parent: fc.nat(1),
  name: fc.constantFrom(...NAMES),
  node: fc.nat(2),
});

describe('repo/index/tables', () => {
  it('finds the children that a sorted list has', () => {
    const property = fc.property(fc.array(STEP, { maxLength: 40 }), (steps) => {
      const tables = new Tables(new SimKeyValue());
      const model = new Set<string>();
      for (const { does, parent, name, node } of steps) {
        const at = key.child(id(parent), name, id(node));
        if (does === 'flush') tables.flush();
        else if (does === 'put') tables.put(at, PRESENCE_MARKER);
        else tables.remove(at);
        if (does === 'put') model.add(at);
        if (does === 'remove') model.delete(at);
        const named = NAMES.map((each) => key.childrenNamed(id(parent), each));
        for (const prefix of [key.children(id(parent)), ...named]) {
          const expected = [...model].filter((one) => one.startsWith(prefix)).sort();
          assert.deepEqual(keysWith(tables, prefix), expected);
        }
      }
    });
    fc.assert(property, { seed: 1 });
  });

  it('looks for a name without going through all new children of the folder', function () {
    // That would take a billion steps, and minutes.
    this.timeout(60_000);
    const tables = new Tables(new SimKeyValue());
    for (let number = 0; number < 50_000; number++) {
      assert.deepEqual(keysWith(tables, key.childrenNamed(id(0), `${number}.md`)), []);
      tables.put(key.child(id(0), `${number}.md`, id(number)), PRESENCE_MARKER);
    }
  });
});
