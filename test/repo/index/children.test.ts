/** Finds the children of a folder by name, before and after they are written to the index. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  childrenNamed,
  childrenOf,
  namesakeGroups,
  setChildrenNamed,
  type Child,
} from '../../../src/repo/index/children.js';
import { Tables } from '../../../src/repo/index/tables.js';
import { SimKeyValue } from '../../sim/keyvalue.js';

const id = (number: number): string => number.toString(16).padStart(32, '0');

const NAMES = ['', 'a', 'a\0b', 'ab', 'p\u0001'];
const STEP = fc.record({
  does: fc.constantFrom('put', 'put', 'put', 'remove', 'flush'),
  parent: fc.nat(1),
  name: fc.constantFrom(...NAMES),
  node: fc.nat(2),
});

describe('repo/index/children', () => {
  it('finds the children that a sorted list has', async () => {
    const property = fc.property(fc.array(STEP, { maxLength: 40 }), (steps) => {
      const tables = new Tables(new SimKeyValue());
      const model = new Map<string, readonly Child[]>();
      for (const { does, parent, name, node } of steps) {
        const named = (each: string) => model.get(`${parent}/${each}`) ?? [];
        const others = named(name).filter((child) => child.node !== id(node));
        const child: Child = { node: id(node), name, type: node === 0 ? 'folder' : 'symlink' };
        const children = does === 'put' ? [...others, child] : others;
        if (does === 'flush') tables.flush();
        else {
          setChildrenNamed(tables, id(parent), name, children);
          model.set(
            `${parent}/${name}`,
            children.toSorted((a, b) => (a.node < b.node ? -1 : 1)),
          );
        }
        assert.deepEqual([...childrenOf(tables, id(parent))], NAMES.flatMap(named));
        assert.deepEqual(childrenNamed(tables, id(parent), name), named(name));
        const shared = [...model.values()].filter(({ length }) => length > 1);
        assert.deepEqual(
          [...namesakeGroups(tables)].sort(),
          shared.map((group) => group.map((each) => each.node)).sort(),
        );
      }
    });
    await fc.assert(property, { seed: 1 });
  });

  it('finds nothing under a name that is longer than any key', () => {
    assert.deepEqual(childrenNamed(new Tables(new SimKeyValue()), id(0), 'x'.repeat(5_000)), []);
  });
});
