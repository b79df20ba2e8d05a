import assert from 'node:assert/strict';
import { batches } from '../../src/core/collections.js';

describe('batches', () => {
  const sizes = (items: readonly number[], sizeMax: number, countMax?: number) => [
    ...batches(items, (item) => item, sizeMax, countMax),
  ];

  it('are as large as they may be, in order', () => {
    assert.deepEqual(sizes([2, 2, 1, 3, 1], 4), [[2, 2], [1, 3], [1]]);
    assert.deepEqual(sizes([1, 1, 1, 1, 1], 9, 2), [[1, 1], [1, 1], [1]]);
    assert.deepEqual(sizes([], 4), []);
  });

  it('have an item over the limit alone', () => {
    assert.deepEqual(sizes([1, 9, 1], 4), [[1], [9], [1]]);
  });
});
