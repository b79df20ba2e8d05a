import assert from 'node:assert/strict';
import { cachedToHex } from '../../src/core/bytes.js';

describe('the cached hex of an id', () => {
  it('is right after its Buffer was filled with another id that begins alike', () => {
    const room = Buffer.from('abcdef01', 'hex');
    assert.equal(cachedToHex(room), 'abcdef01');
    room[3] = 2;
    assert.equal(cachedToHex(room), 'abcdef02');
  });
});
