import assert from 'node:assert/strict';
import * as zlib from 'node:zlib';
import { crc32 } from '../../src/node/disk/crc32.js';
import { Seeded } from '../sim/random.js';

describe('node/crc32', () => {
  it('gives the checksums of zlib, for texts, views and continued sums', () => {
    const bytes = new Seeded(1).bytes(5_000);
    for (const data of ['', 'wn/tree/2 é', bytes, bytes.subarray(7, 900), bytes.subarray(9, 9)])
      for (const before of [undefined, 1, 0xffff_ffff])
        assert.equal(crc32(data, before), zlib.crc32(data, before));
  });
});
