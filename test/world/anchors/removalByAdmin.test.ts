/** Who may tell an anchor that it is removed. */
import assert from 'node:assert/strict';
import { loadWorld } from '../load.js';
import { commit, has, team, THREE } from './removalTeam.js';

describe('wn anchors remove', () => {
  it('stops the anchor only for an administrator', async () => {
    // This program tells the anchor even if it couldn't end the right.
    const [file, pattern] = ['app/members/retireAnchor.ts', 'if (ended instanceof WnError) '];
    const replacement = `${pattern}await disconnect(group, anchor, timeoutMs); $&`;
    const world = (await loadWorld({ file, pattern, replacement }))();
    try {
      const { ann, ben, anchors } = await team(world, THREE);
      await ann.ok('anchors', 'remove', 'anchor', '--keep-copy');
      await ben.run('anchors', 'remove', anchors[0]!.address);
      assert.match(anchors[0]!.command.stderr, /"refused"/);
      await commit(ann, 'later.md');
      await ann.ok('sync');
      assert.ok(await has(world, 'a1', 'later.md'));
    } finally {
      await world.dispose();
    }
  });
});
