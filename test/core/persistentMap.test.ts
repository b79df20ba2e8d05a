import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { withEntry } from '../../src/core/persistentMap.js';

describe('maps that are followed by others', () => {
  it('hold what a map does that is changed, and stay as they were', async () => {
    const writes = fc.array(fc.tuple(fc.nat(120), fc.nat()), { minLength: 100, maxLength: 400 });
    await fc.assert(
      fc.property(writes, fc.nat(99), (all, forkedAt) => {
        const changed = new Map<number, number>();
        let map: ReadonlyMap<number, number> = new Map();
        let fork: { readonly map: typeof map; readonly entries: unknown } | null = null;
        for (const [at, [key, value]] of all.entries()) {
          if (at === forkedAt) fork = { map, entries: [...changed] };
          changed.set(key, value);
          map = withEntry(map, key, value);
          assert.equal(map.size, changed.size);
          assert.equal(map.get(key), value);
        }
        assert.deepEqual([...map], [...changed]);
        assert.deepEqual([...map.keys()], [...changed.keys()]);
        assert.deepEqual([...map.values()], [...changed.values()]);
        for (let key = 0; key <= 120; key++) assert.equal(map.has(key), changed.has(key));
        assert.deepEqual([...(fork?.map ?? [])], fork?.entries);
        const branch = withEntry(fork!.map, -1, 0);
        assert.deepEqual([...branch], [...fork!.map, [-1, 0]]);
        assert.equal(map.has(-1), false);
      }),
    );
  });
});
