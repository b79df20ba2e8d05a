/** An end of a membership: what ends with it at once, and how a server comes back after it. */
import assert from 'node:assert/strict';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const NUMBER = ['set', 't.md', 'n++', '--strong'];
const SET_END = ['member', 'set', 'server', '--expires', '365d'];

/** Without `anchors`, the copy on the server decides. */
async function found(world: SimWorld, ...anchors: string[]): Promise<SimMachine> {
  const ann = world.machine('ann');
  world.network.sshHosts.set('server', world.machine('server'));
  ann.write('t.md', '---\nn: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit');
  await ann.ok('clone', '.', 'server:notes');
  if (anchors.length === 0) await ann.ok('anchors', 'add', 'origin');
  for (const name of anchors)
    await ann.ok('anchors', 'add', (await world.machine(name).serveAnchor()).address);
  await ann.ok('sync');
  await ann.ok('member', 'init', '--person', 'ann=ann', '--yes');
  await ann.ok('sync');
  return ann;
}

async function grantedLaptop(world: SimWorld, ann: SimMachine): Promise<SimMachine> {
  const lap = world.machine('lap');
  await lap.ok('clone', 'server:notes', '.', '--grant');
  await lap.ok('sync');
  await ann.ok('sync');
  return lap;
}

/** Runs the commands with which a hint ends. */
async function follow(machine: SimMachine, hint: string): Promise<void> {
  for (const line of hint.slice(hint.indexOf('wn ')).split(' && '))
    await machine.ok(...line.replaceAll("'", '').split(' ').slice(1));
}

describe('a change of a member that has given a right', () => {
  it('needs --yes in a script, warns even with -q, and names a way back that keeps unsent work', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      const lap = await grantedLaptop(world, ann);
      lap.write('work.md', 'Unsent.\n');
      await lap.ok('commit');
      const warning = /at once ends the rights that server has given: lap;/;
      for (const flags of ['--expires 365d', '--act write', '--role admin --expires 30d']) {
        const { notices } = await ann.run(
          'member',
          'set',
          'server',
          '--dry-run',
          ...flags.split(' '),
        );
        assert.match(notices, warning, flags);
      }
      const wider = await ann.run('member', 'set', 'server', '--role', 'admin', '--dry-run');
      assert.equal(wider.notices, '');

      const unasked = await ann.run(...SET_END, '-q');
      assert.equal(unasked.exit, 3);
      await ann.ok('sync');
      await lap.ok('pull');
      const { exit, notices } = await ann.run(...SET_END, '-q', '--yes');
      assert.equal(exit, 0);
      assert.match(notices, warning);
      assert.equal((await lap.run('sync')).failure?.code, 'denied');
      await follow(ann, /wn member invite NAME --key \S+/.exec(notices)![0].replace('NAME', 'ann'));
      await ann.ok('sync');
      assert.match((await lap.run('sync')).failure!.message, /wn quarantine list/);
      await lap.ok('quarantine', 'adopt', '--all');
      await lap.ok('sync');
      await ann.ok('sync');
      assert.ok(ann.has('work.md') && lap.has('work.md'));
    }));

  it('asks at a terminal, and spares a device that was given to its user', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      const lap = await grantedLaptop(world, ann);
      const atTerminal = (answers: string[], ...argv: string[]) =>
        ann
          .startWith({ cwd: ann.folder, env: {}, terminal: { hasStdout: true, answers } }, argv)
          .wait();
      assert.notEqual((await atTerminal(['n'], ...SET_END)).exit, 0);
      const { items, otherRights } = await ann.ok('member', 'list');
      assert.equal(items.find(({ name }: Json) => name === 'server').expires, null);

      await ann.ok('member', 'invite', 'ann', '--key', otherRights[0].device);
      await world.machine('desk').ok('clone', 'server:notes', '.', '--grant');
      await world.machine('desk').ok('sync');
      assert.equal((await atTerminal([], ...SET_END, '--yes')).exit, 0);
      assert.equal((await world.machine('desk').run('sync')).failure?.code, 'denied');
      lap.write('work.md', 'Work.\n');
      await lap.ok('sync');
      await lap.ok('sync', '-m', 'work');
      await ann.ok('sync');
      assert.ok(ann.has('work.md'));
    }));
});

describe('an expired membership', () => {
  for (const [voter, ...anchors] of [['server'], ['a1', 'a1']]) {
    it(`of the only voter, ${voter}, gets hints that bring it back`, () =>
      inWorld(async (world) => {
        const ann = await found(world, ...anchors);
        await ann.ok(...NUMBER);
        const { notices } = await ann.run('member', 'set', voter!, '--expires', '1m');
        assert.match(notices, new RegExp(`syncs with ${voter} stop`));
        await world.advance(61_000);
        const { failure } = await ann.run('sync', anchors.length === 0 ? 'origin' : 'anchor');
        const sync = failure!.hint!;
        assert.match(sync, new RegExp(`the membership of ${voter} has expired`));
        assert.doesNotMatch(sync, /revoked|remote remove/);

        const { members } = await ann.ok('anchors', 'status');
        const { renewal } = members.find(({ rightless }: Json) => rightless);
        const refused = await ann.run('member', 'set', voter!, '--expires', '0');
        for (const shown of [refused.failure!.hint!, (await ann.run('doctor')).text])
          assert.ok(shown.includes(renewal), shown);
        await follow(ann, renewal);
        assert.equal((await ann.ok('status')).group.rightless, undefined);
        await ann.ok(...NUMBER);
        assert.match(ann.read('t.md'), /n: 102/);
      }));
  }

  it('of one voter in three, or of a mere copy, needs no recovery and voids no work', () =>
    inWorld(async (world) => {
      const ann = await found(world, 'a1', 'a2', 'a3');
      for (const name of ['a3', 'server']) await ann.ok('member', 'set', name, '--expires', '1m');
      await world.advance(61_000);
      const { failure } = await ann.run('sync', 'origin');
      assert.match(
        failure!.hint!,
        /has expired; .*wn member set server --expires 90d, then wn sync$/,
      );
      assert.doesNotMatch(await ann.text('member', 'set', 'server', '--expires', '90d'), /void/);
      await ann.ok('sync', 'origin');

      const { members } = await ann.ok('anchors', 'status');
      const { renewal } = members.find(({ rightless }: Json) => rightless);
      assert.equal(renewal, 'wn member set a3 --expires 0 && wn sync');
      await follow(ann, renewal);
      assert.equal((await ann.ok('status')).group.rightless, undefined);
      await ann.ok(...NUMBER);
    }));
});
