/** A second address of the storage that decides, and mirrors that look like one. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { SimBucket } from '../../sim/filestorage.js';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const FIRST = 's3://tasks/team?endpoint=https://outside';
const SECOND = 's3://tasks/team?endpoint=https://inside';

async function setUp(world: SimWorld) {
  const [ann, ci] = [world.machine('ann'), world.machine('ci')];
  ann.write('counters.md', '---\nbuild: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', FIRST);
  await ann.ok('sync', '-m', 'start');
  await ann.ok('anchors', 'add', 'origin');
  await draw(ann);
  ann.write('note.md', 'This commit waits for the decision before it.\n');
  await ann.ok('sync', '-m', 'note');
  const [bucket, ticket] = [world.network.buckets[0]!, join(world.root, 'ticket')];
  const invite = (...more: string[]) =>
    ann.ok('invite', '--act', 'write,strong', '--out', ticket, ...more);
  const closeFirst = () => world.network.moveStorage('outside', null);
  return { ann, ci, bucket, ticket, invite, closeFirst };
}

async function draw(machine: SimMachine): Promise<number> {
  await machine.ok('set', 'counters.md', 'build++', '--strong');
  return Number(/build: (\d+)/.exec(machine.read('counters.md'))?.[1]);
}

describe('a second address of the storage that decides', () => {
  it('is declared by a ticket that names it', () =>
    inWorld(async (world) => {
      const { ci, bucket, ticket, invite, closeFirst } = await setUp(world);
      world.network.aliases.set('inside', bucket);
      await invite('--via', SECOND);
      closeFirst();
      await ci.ok('join', ticket, '.', '--as', 'ci');
      assert.equal(await draw(ci), 2);
      await ci.ok('sync');
    }));

  it('works for an earlier ticket and copy once the hint is followed, until it is removed', () =>
    inWorld(async (world) => {
      const { ann, ci, bucket, ticket, invite } = await setUp(world);
      world.network.aliases.set('inside', bucket);
      await invite();
      world.network.barred.add('ci outside');
      await ci.run('join', ticket, '.', '--via', SECOND);
      const { failure } = await ci.run('set', 'counters.md', 'build++', '--strong');
      const hinted = /declare that: wn (.*)$/.exec(failure?.hint ?? '')?.[1] ?? '';
      await ann.ok(...hinted.replaceAll("'", '').split(' '));
      assert.equal(await draw(ci), 2);
      assert.equal(await draw(ann), 3);
      await ann.ok('anchors', 'remove', SECOND);
      assert.notEqual((await ci.run('set', 'counters.md', 'build++', '--strong')).exit, 0);
      assert.equal(await draw(ann), 4);
    }));

  it('ends with the right of the administrator who has declared it', () =>
    inWorld(async (world) => {
      const { ann, ci, bucket, ticket, invite } = await setUp(world);
      world.network.aliases.set('inside', bucket);
      const ben = world.machine('ben');
      await ben.ok('join', (await ann.ok('invite', '--act', 'write,strong,admin')).ticket, '.');
      await ben.ok('sync');
      await ben.ok('anchors', 'add', 'origin', '--also', SECOND);
      await invite();
      world.network.barred.add('ci outside');
      await ci.ok('join', ticket, '.', '--via', SECOND);
      assert.equal(await draw(ci), 2);
      await ann.ok('device', 'revoke', 'ben');
      await ci.run('sync');
      const { failure } = await ci.run('set', 'counters.md', 'build++', '--strong');
      assert.match(failure?.hint ?? '', /declare that/);
      await ann.ok('anchors', 'add', 'origin', '--also', SECOND);
      assert.equal(await draw(ci), 3);
    }));

  it('is named to a job without a copy, if nobody has declared it', () =>
    inWorld(async (world) => {
      const { ann, ci, bucket, ticket, invite } = await setUp(world);
      world.network.aliases.set('inside', bucket);
      await invite('--via', SECOND);
      await ann.ok('anchors', 'remove', SECOND);
      world.network.barred.add('ci outside');
      const argv = ['set', 'counters.md', 'build++', '--strong', '--ticket', ticket];
      const { failure } = await ci.run(...argv);
      const hinted = /declare that: wn (.*)$/.exec(failure?.hint ?? '')?.[1] ?? '';
      await ann.ok(...hinted.replaceAll("'", '').split(' '));
      assert.equal((await ci.ok(...argv)).values.build, 2);
    }));

  it('is never a mirror, even one that has the declaration of another address', () =>
    inWorld(async (world) => {
      const { ann, ci, bucket, ticket, invite, closeFirst } = await setUp(world);
      const [mirror, address] = [new SimBucket(), 's3://tasks/team?endpoint=https://mirror'];
      world.network.aliases.set('inside', bucket).set('mirror', mirror);
      await ann.ok('anchors', 'add', 'origin', '--also', SECOND);
      mirror.files = bucket.files;
      const refused = await ann.run('anchors', 'add', 'origin', '--also', address);
      assert.match(refused.failure?.message ?? '', /or a mirror/);
      await invite('--via', address);
      mirror.files = bucket.files;
      closeFirst();
      await ci.run('join', ticket, '.', '--as', 'ci');
      const { failure } = await ci.run('set', 'counters.md', 'build++', '--strong');
      assert.equal(failure?.code, 'no_quorum');
    }));
});
