/** The cache of files' versions stays within its bytes. */
import assert from 'node:assert/strict';
import { SizedCache } from '../../src/tree/versions/sizedCache.js';

describe('a cache that is bounded in bytes', () => {
  const cacheOf = (least: number) =>
    new SizedCache<number, { bytes: number }>({ least, bytesMax: 100 }, ({ bytes }) => bytes);
  const keptOf = (cache: ReturnType<typeof cacheOf>, count: number) =>
    Array.from({ length: count }, (_, key) => key).filter((key) => cache.get(key) !== undefined);

  it('keeps only the newest of 20,000 entries', () => {
    const cache = cacheOf(1);
    for (let key = 0; key < 20_000; key++) cache.set(key, { bytes: 30 });
    cache.set(-1, { bytes: 0 });
    assert.deepEqual(keptOf(cache, 20_000), [19_997, 19_998, 19_999]);
  });

  it('counts what an entry has gained in use, and drops the one that was used longest ago', () => {
    const cache = cacheOf(1);
    for (let key = 0; key < 4; key++) cache.set(key, { bytes: 10 });
    cache.get(0)!.bytes = 75;
    cache.get(3);
    assert.deepEqual(keptOf(cache, 4), [0, 2, 3]);
  });

  it('keeps the least number of entries, however large they are', () => {
    const cache = cacheOf(2);
    for (let key = 0; key < 4; key++) cache.set(key, { bytes: 1_000 });
    assert.deepEqual(keptOf(cache, 4), [2, 3]);
  });

  it('doesn’t count a replaced entry', () => {
    const cache = cacheOf(1);
    cache.set(0, { bytes: 10 });
    for (let times = 0; times < 5; times++) cache.set(1, { bytes: 60 });
    assert.deepEqual(keptOf(cache, 2), [0, 1]);
  });
});
