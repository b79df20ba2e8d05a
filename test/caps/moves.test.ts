import assert from 'node:assert/strict';
import { authorizeCommit, capPermits } from '../../src/caps/verdict.js';
import {
  creator,
  ROOT_CAP,
  creationChain,
  authorityOf,
  commitOf,
  outcome,
  ops,
  aliceMay,
  may,
} from './fixtures.js';

describe('caps/verdict, moves', () => {
  const mine = aliceMay('write', 'a');

  it('moving a folder into mine gives me nothing', () => {
    assert.equal(may(mine, ops.move('b', 'a')), 'outside_home');
    // Someone with the right moved it in. Its creation chain hasn't changed.
    assert.equal(may(mine, ops.text('b')), 'outside_home');
    assert.equal(may(mine, ops.create('b')), 'outside_home');
    assert.equal(may(mine, ops.delete('b/x')), 'outside_home');
  });

  it('moving mine into another folder gives nobody there anything, and needs create there', () => {
    assert.equal(may(mine, ops.move('a/x', 'b')), 'outside_home');
    assert.equal(may(aliceMay('write', 'b'), ops.text('a/x')), 'outside_home');
  });

  it('the holder of a folder can neither move it nor name it into another', () => {
    // Folders with the same name are shown as one, so this rename would put a/x into "y".
    const holder = aliceMay('write', 'a/x');
    assert.equal(may(holder, ops.move('a/x', 'a')), 'outside_home');
    // a/x/1 may be shown elsewhere by now, so this needn't be a cycle: a/x would vanish from a.
    assert.equal(may(holder, ops.move('a/x', 'a/x/1')), 'outside_home');
    assert.equal(may(holder, ops.move('a/x/1', 'a/x')), 'ok');
  });

  it('a chain of moves through three folders: only where it was created counts', () => {
    // a/x/1 was created in a/x. The creator moves it to b, then to ab, then back.
    const steps = ['b', 'ab', 'a/x'].map((to) => ops.move('a/x/1', to));
    for (const op of steps) {
      const commit = commitOf(creator, ROOT_CAP, [op]);
      assert.equal(outcome(authorizeCommit(commit, authorityOf([]))), 'ok');
    }
    // Wherever it is shown now, a member with rights where it was created may write it and move it
    // back.
    const atBirth = aliceMay('write', 'a/x');
    assert.equal(may(atBirth, ops.text('a/x/1')), 'ok');
    assert.equal(may(atBirth, ops.move('a/x/1', 'a/x')), 'ok');
    assert.equal(may(atBirth, ops.move('a/x/1', 'ab')), 'outside_home');
    // Rights on a folder that it passed through give nothing.
    for (const path of ['b', 'ab']) {
      const onTheWay = aliceMay('write', path);
      assert.equal(may(onTheWay, ops.text('a/x/1')), 'outside_home');
      assert.equal(may(onTheWay, ops.move('a/x/1', path)), 'outside_home');
      assert.equal(may(onTheWay, ops.delete('a/x/1')), 'outside_home');
    }
  });

  it('what a command checks besides: delete where the worknode shows now', () => {
    assert.ok(capPermits(mine.cap, 'delete', creationChain('a/y')));
    assert.ok(!capPermits(mine.cap, 'delete', creationChain('b')));
    assert.ok(!capPermits(mine.cap, 'admin', creationChain('a/y')));
  });
});
