import assert from 'node:assert/strict';
import {
  RIGHT_BITS,
  ALL_RIGHTS,
  hasRights,
  parseRights,
  formatRights,
  WRITE_RIGHTS,
} from '../../src/caps/acts.js';

describe('caps/acts', () => {
  it('has the bits of the format', () => {
    assert.deepEqual(RIGHT_BITS, {
      read: 1,
      create: 2,
      write: 4,
      delete: 8,
      delegate: 16,
      admin: 32,
      strong: 64,
      execute: 128,
      vote: 256,
      purge: 512,
    });
    assert.equal(ALL_RIGHTS, 1023);
  });

  it('reads "write" as read, create, write and delete', () => {
    assert.equal(parseRights('write'), WRITE_RIGHTS);
    assert.equal(WRITE_RIGHTS, 15);
  });

  it('reads every other right alone, in any order, with spaces', () => {
    assert.equal(parseRights('read'), 1);
    assert.equal(parseRights('create'), 2);
    assert.equal(parseRights('delete'), 8);
    assert.equal(parseRights('strong, read'), 65);
    assert.equal(parseRights('read,write,strong'), 79);
  });

  for (const text of ['', 'read,', 'all', 'Write', 'constructor', 'write;delete', '15']) {
    it(`refuses ${JSON.stringify(text)} as usage`, () => {
      assert.throws(() => parseRights(text), { code: 'usage', hint: /rights: read, create/ });
    });
  }

  it('shows exactly the bits held', () => {
    assert.equal(formatRights(WRITE_RIGHTS), 'read,create,write,delete');
    assert.equal(formatRights(RIGHT_BITS.write), 'write');
    assert.equal(formatRights(0), '');
    assert.equal(formatRights(ALL_RIGHTS).split(',').length, 10);
  });

  it('holds a set of rights only if it holds each', () => {
    assert.ok(hasRights(WRITE_RIGHTS, RIGHT_BITS.read | RIGHT_BITS.delete));
    assert.ok(!hasRights(WRITE_RIGHTS, RIGHT_BITS.read | RIGHT_BITS.admin));
  });
});
