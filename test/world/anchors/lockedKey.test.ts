/** A key that can't be opened is the one cause. The anchor is neither blamed nor called unreachable. */
import assert from 'node:assert/strict';
import { lockKey } from '../../support/lockKey.js';
import { inWorld } from '../load.js';

describe('a locked key', () => {
  it('is what anchors status and doctor name', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      await ann.ok('init');
      await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
      await lockKey(ann.home, 'sesame');
      const { exit, failure } = await ann.run('anchors', 'status', '--check');
      assert.equal(exit, 4);
      assert.match(failure!.message, /key is encrypted/);
      assert.match(await ann.text('anchors', 'status'), /^[^\n]*key is encrypted/);
      const { result, text } = await ann.run('doctor');
      assert.equal(result.problems, 1, text);
      assert.match(text, /^problem .* key is encrypted/);
      assert.doesNotMatch(text, /voter|wn anchor there/);
    }));
});
