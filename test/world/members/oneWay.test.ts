/** `wn member add` and `wn member invite` do what the guides need, from a workspace without members. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const BUCKET = 's3://tasks/team?endpoint=https://storage';

async function founder(world: SimWorld, remote: string): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('t.md', '---\nn: 0\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', remote);
  await ann.ok('sync', '-m', 'start');
  return ann;
}

describe('the first invitation in a script', () => {
  it('begins the members only with --yes, and lets the remote decide', () =>
    inWorld(async (world) => {
      const [ann, lap, file] = [
        await founder(world, BUCKET),
        world.machine('lap'),
        `${world.root}/i`,
      ];
      assert.equal((await ann.run('member', 'invite', '--out', file)).failure?.code, 'not_found');
      await ann.ok('member', 'invite', '--yes', '--out', file);
      lap.write('own.md', 'Of another workspace.\n');
      await lap.ok('init', '--no-recovery-key');
      assert.equal((await lap.ok('join', file, '.', '--fresh')).member.name, 'ann');
      await lap.ok('set', 't.md', 'n++', '--strong');
    }));

  it('lets jobs move a tag, and lets several servers read with one secret', () =>
    inWorld(async (world) => {
      const ann = await founder(world, BUCKET);
      const [jobs, servers] = [`${world.root}/jobs`, `${world.root}/servers`];
      await ann.ok(
        'member',
        'add',
        'ci',
        '--ci',
        '-y',
        '--act',
        'write,strong,execute',
        '--out',
        jobs,
      );
      await ann.ok('member', 'add', 'web', '--ci', '-y', '--role', 'reader', '--out', servers);
      await world.machine('job').ok('tag', 'live', '--ticket', jobs);
      for (const web of [world.machine('web1'), world.machine('web2')]) {
        await web.ok('join', servers, '.', '--config', 'receive.tag=live');
        assert.equal(web.read('t.md'), ann.read('t.md'));
        assert.equal((await web.run('set', 't.md', 'n=1')).exit, 12);
      }
    }));

  it('declares a second address of the storage that decides', () =>
    inWorld(async (world) => {
      const [ann, file] = [await founder(world, BUCKET), `${world.root}/ticket`];
      world.network.aliases.set('inside', world.network.buckets[0]!);
      const via = BUCKET.replace('storage', 'inside');
      await ann.ok('member', 'add', 'ci', '--ci', '--yes', '--via', via, '--out', file);
      world.network.barred.add('job //storage');
      await world.machine('job').ok('set', 't.md', 'n++', '--strong', '--ticket', file);
    }));

  it('names the way through a folder, which can’t decide', () =>
    inWorld(async (world) => {
      const [usb, lap] = [`file:${world.machine('usb').folder}`, world.machine('lap')];
      const ann = await founder(world, usb);
      const { warnings } = await ann.ok('member', 'invite', '--yes');
      assert.match(String(warnings), /wn id .* member invite ann --key KEY/);
      await ann.ok('member', 'invite', 'ann', '--key', (await lap.ok('id')).device);
      await lap.ok('clone', usb, '.');
      lap.write('b.md', 'Text.\n');
      await lap.ok('sync', '-m', 'b');
      await ann.ok('sync');
      assert.ok(ann.has('b.md'));
    }));
});
