/** A voter's right to vote belongs to its seat in the group, and not to its role. */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { inWorld, loadWorld } from '../load.js';
import type { SimWorld } from '../world.js';

const NUMBER = ['set', 't.md', 'n++', '--strong'];

/** The server gets its right to vote before there are members. */
async function withDecidingServer(world: SimWorld) {
  const ann = world.machine('ann');
  world.network.sshHosts.set('server', world.machine('server'));
  ann.write('t.md', '---\nn: 0\n---\n');
  ann.write('notes/a.md', 'A note.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  await ann.ok('clone', '.', 'server:notes');
  await ann.ok('anchors', 'add', 'origin');
  await ann.ok('member', 'init', '--person', 'ann=ann', '--yes');
  return ann;
}

describe('a member that votes', () => {
  it('has no more than its role allows, and keeps its vote with each role', () =>
    inWorld(async (world) => {
      const ann = await withDecidingServer(world);
      assert.deepEqual((await ann.ok('member', 'list')).otherRights, []);
      for (const flags of ['--role writer', '--role reader', '--role writer --act write']) {
        await ann.ok('member', 'set', 'server', ...flags.split(' '));
        assert.equal((await ann.ok('status')).group.rightless, undefined, flags);
        await ann.ok(...NUMBER);
      }
      const limited = await ann.run('member', 'set', 'server', '--path', 'notes');
      assert.match(String(limited.failure?.message), /votes on strong commits/);
      assert.equal((await ann.ok('status')).group.rightless, undefined);
    }));

  it('is named, even with -q, if an end of its membership would end its vote', () =>
    inWorld(async (world) => {
      const ann = await withDecidingServer(world);
      const set = (line: string) => ann.run('member', 'set', ...line.split(' '));
      for (const flags of ['--expires 10d --dry-run', '--expires 10d -q', '--role reader']) {
        const { exit, result, notices } = await set(`server ${flags}`);
        assert.equal(exit, 0, flags);
        assert.match(result.votesUntil, /^2026-01-11/, flags);
        assert.match(notices, /its vote ends 2026-01-11.*wn member set server --expires 0/, flags);
      }
      assert.match((await ann.run('doctor')).text, /the right of server ends 2026-01-11/);

      await ann.ok('member', 'add', 'ben', '--out', `${world.root}/invitation`);
      for (const line of ['server --expires 0', 'ben --expires 10d']) {
        const { exit, result, notices } = await set(line);
        assert.deepEqual([exit, result.votesUntil, notices], [0, undefined, ''], line);
      }
      await world.advance(11 * 86_400_000);
      await ann.ok(...NUMBER);
      assert.equal((await ann.ok('status')).group.rightless, undefined);
    }));

  it('has a right too many once an anchor has replaced it', () =>
    inWorld(async (world) => {
      const ann = await withDecidingServer(world);
      const { address } = await world.machine('a1').serveAnchor();
      assert.doesNotMatch(
        await ann.text('anchors', 'add', address),
        /this copy (decides|no longer)/,
      );
      const { otherRights } = await ann.ok('member', 'list');
      assert.deepEqual(
        otherRights.map(({ member, act }: Json) => [member, act]),
        [['server', ['read', 'vote']]],
      );
      await ann.ok('member', 'set', 'server', '--role', 'writer');
      assert.deepEqual((await ann.ok('member', 'list')).otherRights, []);
    }));

  it('gets back a vote that an earlier version has ended', async () => {
    const earlier = { pattern: 'votes && namesTerms(options)', replacement: 'false' };
    const world = (await loadWorld({ file: 'app/members/change.ts', ...earlier }))();
    try {
      const ann = await withDecidingServer(world);
      await ann.ok('member', 'set', 'server', '--role', 'writer');
      await ann.ok(...NUMBER);
      assert.equal((await ann.ok('anchors', 'status')).needsRecovery, undefined);
      assert.match(
        await ann.text('anchors', 'status'),
        /give it back: wn anchors add server:notes/,
      );
      const { findings } = (await ann.run('doctor')).result;
      assert.deepEqual(
        findings.filter(({ check }: Json) => check === 'quorum').map(({ repair }: Json) => repair),
        ['wn anchors add server:notes'],
      );
      await ann.ok('anchors', 'add', 'server:notes');
      assert.equal((await ann.ok('status')).group.rightless, undefined);
      assert.deepEqual((await ann.ok('member', 'list')).otherRights, []);
      await ann.ok(...NUMBER);
    } finally {
      await world.dispose();
    }
  });
});
