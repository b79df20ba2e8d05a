/** `wn anchors status` at a colleague's, while a copy on a server is the only voter. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';

const WAYS = {
  'by SSH': () => 'server:notes',
  'as a folder': (root) => join(root, 'notes'),
  'through another copy': (root) => join(root, 'ann'),
};

describe('the status of a server that decides alone', () => {
  for (const [way, addressIn] of Object.entries(WAYS)) {
    it(`agrees with the strong commits of a colleague who reaches it ${way}`, () =>
      inWorld(async (world) => {
        const [ann, ben] = [world.machine('ann'), world.machine('ben')];
        world.network.sshHosts.set('server', world.machine('server'));
        ann.write('t.md', '---\nn: 0\n---\n');
        await ann.ok('init', '--no-recovery-key');
        await ann.ok('commit');
        await ann.ok('member', 'init', '--yes');
        await ann.ok('clone', '.', 'server:notes');
        await ann.ok('anchors', 'add', 'origin');
        const invitation = join(world.root, 'ben.invitation');
        await ann.ok('member', 'add', 'ben', '--via', addressIn(world.root), '--out', invitation);
        await ben.ok('join', invitation, '.');

        await ben.ok('set', 't.md', 'n++', '--strong');
        const { leader, members } = await ben.ok('anchors', 'status');
        assert.deepEqual([members[0].name, members[0].state], ['server', 'leader']);
        assert.equal(leader, members[0].device);
      }));
  }
});
