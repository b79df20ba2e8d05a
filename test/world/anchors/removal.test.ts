/** A removed anchor gets no further commits. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import { commit, has, screenOf, team, THREE } from './removalTeam.js';

describe('wn anchors remove', () => {
  for (const members of [false, true]) {
    const kind = members ? 'with members' : 'without members';

    it(`cuts the anchor off from all copies until it is added again, ${kind}`, () =>
      inWorld(async (world) => {
        const { ann, ben, anchors } = await team(world, THREE, { members });
        for (const round of [1, 2]) {
          const { rightEnded, keepsRight, warning } = await ann.ok(
            'anchors',
            'remove',
            anchors[0]!.address,
          );
          assert.deepEqual([rightEnded, keepsRight, warning], [true, undefined, undefined]);
          for (const machine of [ann, ben]) {
            const path = `${machine.name}${round}.md`;
            await commit(machine, path);
            await machine.ok('schedule', 'run');
            assert.deepEqual(
              [await has(world, 'a1', path), await has(world, 'a2', path)],
              [false, true],
            );
            assert.equal(machine.remotes.length, 2);
          }
          assert.equal((await ann.ok('anchors', 'add', anchors[0]!.address)).voters, 3);
          await ben.ok('sync');
          await ben.ok('sync');
          assert.ok(await has(world, 'a1', `ben${round}.md`));
          assert.equal(ben.remotes.length, 3);
          await ann.ok('anchors', 'status', '--check');
        }
      }));

    it(`ends the right of an anchor that is down, ${kind}`, () =>
      inWorld(async (world) => {
        const { ann, anchors } = await team(world, THREE, { members });
        await anchors[0]!.command.kill();
        const { rightEnded, warning } = await ann.ok('anchors', 'remove', 'anchor');
        assert.ok(rightEnded);
        assert.match(warning, /didn’t answer.*: wn anchors remove wn:/);
        await commit(ann, 'later.md');
        await ann.ok('sync');
        await world.machine('a1').serveAnchor();
        assert.equal(await has(world, 'a1', 'later.md'), false);
        assert.equal((await ann.ok('anchors', 'remove', anchors[0]!.address)).warning, undefined);
        assert.equal(await has(world, 'a1', 'later.md'), false);
      }));

    it(`leads a copy that knows only that anchor to its successor, ${kind}`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await team(world, ['a1'], { members });
        await ann.ok('anchors', 'add', (await world.machine('b1').serveAnchor()).address);
        await ann.ok('anchors', 'remove', 'anchor');
        ben.write('video', createHash('shake256', { outputLength: 1_100_000 }).digest());
        await ben.ok('commit', '--force');
        await commit(ben, 'later.md');
        const size = async () =>
          (await world.machine('a1').ok('anchor', 'list', '--root', 'root')).workspaces[0].bytes;
        const before = await size();
        assert.match((await ben.run('push')).failure?.message ?? '', /this anchor was removed/);
        await ben.ok('sync');
        assert.deepEqual(
          [await has(world, 'a1', 'later.md'), await has(world, 'b1', 'later.md')],
          [false, true],
        );
        assert.ok((await size()) - before < 500_000);
      }));
  }

  it('leads a follower that was off to the successor', () =>
    inWorld(async (world) => {
      const { ann, ben } = await team(world, ['a1']);
      await ann.ok('anchors', 'add', (await world.machine('b1').serveAnchor()).address);
      await ann.ok('anchors', 'remove', 'anchor');
      await commit(ben, 'later.md');
      const following = ben.start('sync', '--follow');
      assert.equal(await has(world, 'a1', 'later.md'), false);
      assert.ok(await has(world, 'b1', 'later.md'), following.output);
    }));

  it('says who still sends to an anchor that was down, and when its disk may go', () =>
    inWorld(async (world) => {
      const { ann, ben, anchors } = await team(world, THREE);
      await anchors[2]!.command.kill();
      const first = await screenOf(ann, 'anchors', 'remove', 'anchor-3');
      assert.match(first, /a device may send it commits until that device has synced/);
      assert.doesNotMatch(first, /no further commits|are copied/);
      await world.machine('a3').serveAnchor();
      await commit(ben, 'stale.md');
      await ben.ok('sync', 'anchor-3');
      assert.ok(await has(world, 'a3', 'stale.md'));

      const second = await screenOf(ann, 'anchors', 'remove', /wn:\/\/\S+/.exec(first)![0]);
      assert.match(second, /gets no further commits.* are copied, .* no longer needs its disk/);
      assert.ok(await has(world, 'a1', 'stale.md'));
      await commit(ben, 'later.md');
      await ben.run('sync', 'anchor-3');
      assert.equal(await has(world, 'a3', 'later.md'), false);
    }));

  for (const command of ['pull', 'sync', 'sync origin'])
    it(`no longer counts an anchor that was down, after wn ${command}`, () =>
      inWorld(async (world) => {
        // So Ben calls the removed anchor first.
        for (const host of ['a1', 'a2']) world.network.distanceMs.set(host, 150);
        const { ann, ben, anchors } = await team(world, THREE);
        await anchors[2]!.command.kill();
        await ann.ok('anchors', 'remove', 'anchor-3');
        await world.machine('a3').serveAnchor();
        const screen = await screenOf(ben, ...command.split(' '));
        assert.match(screen, /(In sync|Up to date) with (2 anchors|origin)\./);
        assert.doesNotMatch((await ben.run('status')).text, /anchor-3/);
        await commit(ben, 'later.md');
        await ben.ok('sync');
        assert.equal(await has(world, 'a3', 'later.md'), false);
      }));

  it('is the reason that a sync with only that anchor gives', () =>
    inWorld(async (world) => {
      const { ann, ben } = await team(world, THREE);
      await ann.ok('anchors', 'remove', 'anchor-3');
      await commit(ben, 'later.md');
      const screen = await screenOf(ben, 'sync', 'anchor-3');
      assert.match(screen, /this anchor was removed/);
      assert.doesNotMatch(screen + (await screenOf(ben, 'status')), /holds back|clock|Sent/);
      await ben.ok('sync');
      assert.ok(await has(world, 'a1', 'later.md'));
    }));

  it('keeps a plain copy with --keep-copy, until the command of its hint runs', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await team(world, THREE, { members: true });
      assert.ok((await ann.ok('anchors', 'remove', 'anchor', '--dry-run')).rightEnded);
      const { result, text } = await ann.run('anchors', 'remove', 'anchor-3', '--keep-copy');
      assert.ok(result.keepsRight);
      await commit(ann, 'first.md');
      await ann.ok('sync');
      await world.advance(60_000);
      assert.ok(await has(world, 'a3', 'first.md'));
      assert.match(anchors[2]!.command.stderr, /"event":"left"/);
      assert.doesNotMatch(anchors[2]!.command.stderr, /"level":"error"/);
      await ann.ok(.../to end that: wn (.*)/.exec(text)![1]!.split(' '));
      assert.doesNotMatch((await ann.run('member', 'list')).text, /a3|no device/);
      await commit(ann, 'second.md');
      await ann.ok('sync');
      assert.equal(await has(world, 'a3', 'second.md'), false);
    }));

  it('lets a copy that only pushes, and a job with an old ticket, go on with the other anchors', () =>
    inWorld(async (world) => {
      const { ann, ben } = await team(world, THREE);
      await ann.ok('anchors', 'remove', 'anchor');
      await commit(ben, 'pushed.md');
      await ben.ok('push');
      await world.machine('ci').ok('new', 'job.md', '-m', 'add job.md', '--ticket', '../ticket');
      for (const path of ['pushed.md', 'job.md'])
        assert.deepEqual(
          [await has(world, 'a1', path), await has(world, 'a2', path)],
          [false, true],
        );
    }));

  it('of the last anchor leaves other remotes working, and fails the sync of a copy without any', () =>
    inWorld(async (world) => {
      const { ann, ben } = await team(world, ['a1']);
      const cat = world.machine('cat');
      await cat.ok('join', '../ticket', '.');
      for (const machine of [cat, ann]) await machine.ok('sync');
      const box = `file:${join(world.root, 'box')}`;
      for (const machine of [ann, ben]) await machine.ok('remote', 'add', 'box', box);
      for (const machine of [ann, ben]) await machine.ok('sync');
      await ann.ok('anchors', 'add', '.');
      await ann.ok('anchors', 'remove', 'anchor');
      await ben.ok('sync');
      for (const machine of [ann, ben]) {
        await commit(machine, `${machine.name}.md`);
        await machine.ok('sync');
        assert.deepEqual(
          machine.remotes.map(({ name }) => name),
          ['box'],
        );
      }
      await commit(cat, 'cat.md');
      assert.match((await cat.run('sync')).failure?.message ?? '', /this anchor was removed/);
      for (const name of ['ann', 'ben', 'cat'])
        assert.equal(await has(world, 'a1', `${name}.md`), false);
    }));

  it('ends the right of an anchor that wn anchors recover has left out', () =>
    inWorld(async (world) => {
      const { ann, anchors } = await team(world, ['a1']);
      await anchors[0]!.command.kill();
      await ann.ok('anchors', 'recover');
      await ann.ok('anchors', 'add', (await world.machine('b1').serveAnchor()).address);
      assert.ok((await ann.ok('anchors', 'remove', anchors[0]!.address)).rightEnded);
      await commit(ann, 'later.md');
      await ann.ok('sync');
      await world.machine('a1').serveAnchor();
      await ann.ok('remote', 'add', 'lost', anchors[0]!.address);
      assert.equal((await ann.run('sync', 'lost')).exit, 12);
      assert.equal(await has(world, 'a1', 'later.md'), false);
    }));

  it('leaves the rights of a member’s device, and the right from wn anchor allow', () =>
    inWorld(async (world) => {
      const { ann, ben } = await team(world, ['a1', 'a2'], { flags: ['--keep-founder'] });
      const host = world.machine('a3');
      const { address } = await host.serveAnchor();
      await host.ok(
        'anchor',
        'allow',
        (await ann.ok('invite', '--act', 'read')).ticket,
        '--root',
        'root',
      );
      await ann.ok('remote', 'add', 'allowed', address);
      for (const _ of [1, 2]) await ann.ok('sync');
      await ann.ok('anchors', 'add', 'allowed', '--keep-founder');
      assert.ok((await ann.ok('anchors', 'remove', 'allowed')).keepsRight);
      assert.equal(
        (await ann.ok('anchors', 'remove', (await ann.ok('id')).device)).rightEnded,
        undefined,
      );
      await commit(ann, 'later.md');
      await ann.ok('sync');
      await ben.ok('sync');
      assert.ok(ben.has('later.md') && (await has(world, 'a3', 'later.md')));
    }));

  it('exits with 3 on a device that may not end the right', () =>
    inWorld(async (world) => {
      const { ann, ben, anchors } = await team(world, THREE);
      await ann.ok('anchors', 'remove', 'anchor', '--keep-copy');
      const { exit, failure, result } = await ben.run('anchors', 'remove', anchors[0]!.address);
      assert.deepEqual([exit, result.keepsRight], [3, true]);
      await commit(ben, 'first.md');
      await ben.ok('sync');
      assert.ok(await has(world, 'a1', 'first.md'));
      await ann.ok(...failure!.message.split(': wn ').at(-1)!.split(' '));
      await commit(ben, 'second.md');
      await ben.ok('sync');
      assert.equal(await has(world, 'a1', 'second.md'), false);
    }));

  it('doesn’t send the anchor the commits that were still unsent', () =>
    inWorld(async (world) => {
      const { ann } = await team(world, THREE);
      await commit(ann, 'unsent.md');
      await ann.ok('anchors', 'remove', 'anchor');
      await ann.ok('sync');
      assert.deepEqual(
        [await has(world, 'a1', 'unsent.md'), await has(world, 'a2', 'unsent.md')],
        [false, true],
      );
    }));

  it('doesn’t take the heir of a name for the anchor of an unfinished removal', () =>
    inWorld(async (world) => {
      const { ann } = await team(world, THREE);
      const cat = world.machine('cat');
      await cat.ok('join', (await ann.ok('invite', '--act', 'write,strong,admin')).ticket, '.');
      const { url } = cat.remotes.find(({ name }) => name === 'origin')!;
      const removal = cat.start('anchors', 'remove', 'origin');
      await world.until(() => cat.remotes.every((remote) => remote.url !== url));
      await removal.kill();
      const { exit, failure } = await cat.run('anchors', 'remove', 'origin');
      assert.deepEqual([exit, failure?.hint?.endsWith(`wn anchors remove ${url}`)], [14, true]);
      assert.equal((await cat.ok('anchors', 'remove', url)).voters, 2);
    }));
});
