/** A member who lacks a right is sent to an admin. A ticket would give a right beside the role. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import type { SimMachine } from '../world.js';

async function assertSentToAdmin(by: SimMachine, line: string): Promise<void> {
  const { failure } = await by.run(...line.split(' '));
  assert.equal(failure?.code, 'denied', `wn ${line}: ${failure?.message}`);
  assert.doesNotMatch(failure.hint!, /wn invite/, `wn ${line}`);
  assert.match(failure.hint!, /wn member set ben/, `wn ${line}`);
}

describe('the hint of a member’s refusal', () => {
  for (const decider of ['an anchor', 'a storage']) {
    it(`names a way that works, if ${decider} decides`, () =>
      inWorld(async (world) => {
        const [ann, ben] = [world.machine('ann'), world.machine('ben')];
        const invitation = `${world.root}/invitation`;
        for (const path of ['t.md', 'docs/t.md']) ann.write(path, '---\nn: 0\n---\n');
        await ann.ok('init', '--no-recovery-key');
        await ann.ok('commit');
        await ann.ok('tag', 'start');
        if (decider === 'an anchor') {
          await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
        } else {
          await ann.ok('remote', 'add', 'bucket', 's3://tasks/team?endpoint=https://storage');
          await ann.ok('anchors', 'add', 'bucket');
        }
        await ann.ok('set', 't.md', 'n=1', '--strong');
        await ann.ok('member', 'init', '--yes');
        await ann.ok('member', 'add', 'ben', '--path', 'docs', '--out', invitation);
        await ann.ok('sync');
        await ben.ok('join', invitation, '.');
        for (const line of ['claim t.md', 'set t.md n++ --strong', 'invite --path docs'])
          await assertSentToAdmin(ben, line);

        // Ben's device hasn't heard of this yet, so only the other side can refuse.
        await ann.ok('member', 'set', 'ben', '--path', '.', '--act', 'write');
        await ann.ok('sync');
        await assertSentToAdmin(ben, 'claim docs/t.md');
        await ben.ok('sync');
        for (const line of ['claim t.md', 'restore t.md --at start --strong'])
          await assertSentToAdmin(ben, line);

        await ann.ok('member', 'set', 'ben', '--act', 'write,strong,delegate');
        await ann.ok('sync');
        await ben.ok('sync');
        await ben.ok('claim', 't.md');
        await ben.ok('invite', '--out', `${world.root}/ticket`);
      }));
  }
});
