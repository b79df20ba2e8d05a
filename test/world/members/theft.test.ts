/** A thief sets the clocks back, so that `--since` would keep his commits. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';

const HOUR_MS = 3_600_000;

describe('a member’s stolen device', () => {
  it('can’t add a device that vouches for its commits', () =>
    inWorld(async (world) => {
      const [ann, ben, other] = [
        world.machine('ann'),
        world.machine('ben'),
        world.machine('other'),
      ];
      const anchor = await world.machine('a1').serveAnchor();
      const file = (name: string): string => join(world.root, `for-${name}`);
      await ann.ok('init');
      await ann.ok('anchors', 'add', anchor.address);
      await ann.ok('member', 'init', '--yes');
      await ann.ok('member', 'add', 'ben', '--out', file('ben'));
      await ben.ok('join', file('ben'), '.');
      await ann.ok('sync');
      world.jump(2 * HOUR_MS);
      for (const machine of [ben, other]) machine.clock.jump(-1.5 * HOUR_MS);
      ben.write('stolen.md', 'Damage.\n');
      await ben.ok('sync', '-m', 'stolen');
      await ben.ok('member', 'invite', '--out', file('other'));
      await other.ok('join', file('other'), '.');
      await ann.ok('device', 'revoke', 'ben', '--since', '1h ago');
      assert.equal(ann.has('stolen.md'), false);
    }));
});
