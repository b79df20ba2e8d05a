import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../world/load.js';
import type { SimMachine, SimWorld } from '../world/world.js';

/** Ann serves her workspace. Ben has joined it, has a commit to send, and is cut off from her. */
async function cutOff(world: SimWorld): Promise<readonly [ann: SimMachine, ben: SimMachine]> {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  await ann.ok('init', '--no-recovery-key');
  const { address } = await ann.serve('serve', '--listen', 'ann:5000');
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--via', address, '--out', ticket);
  await ben.ok('join', ticket, '.');
  ben.write('a.md', 'text\n');
  await ben.ok('commit', '-m', 'a');
  world.network.cut('ann', 'ben');
  return [ann, ben];
}

describe('wn sync --retry', () => {
  it('outlasts a partition, and logs each connection, attempt and retry', () =>
    inWorld(async (world) => {
      const [ann, ben] = await cutOff(world);
      ben.env['WN_LOG'] = 'debug';
      const sync = ben.start('sync', '--retry', '5m');
      await world.advance(25_000);
      world.network.heal();
      assert.equal((await sync.wait()).exit, 0);
      await world.advance(1_000);
      assert.equal(ann.read('a.md'), 'text\n');
      const topics = [...sync.stderr.matchAll(/^\S+ (\w+): /gm)].map(([, topic]) => topic);
      assert.match(
        topics.join(' '),
        /^(connection connection exchange retry )+connection exchange$/,
      );
      assert.match(sync.stderr, /exchange: sync with origin: sent [1-9]\d* commits?, received 0/);
    }));

  it('counts each commit once, whenever the remote is killed', () =>
    inWorld(async (world) => {
      const [ann, ben] = await cutOff(world);
      world.network.heal();
      await ben.ok('sync');
      ben.env['WN_LOG'] = 'debug';
      world.network.roundTripMs.set('ben', 100);
      let repeats = 0;
      for (let killMs = 325; killMs < 600; killMs += 50) {
        for (const path of ['a.md', 'b.md']) {
          ben.write(path, `${killMs}\n`);
          await ben.ok('commit', '-m', path);
        }
        const sync = ben.start('sync', '--retry', '1h');
        await world.advance(killMs);
        await ann.reboot();
        await ann.serve('serve', '--listen', 'ann:5000');
        const { result } = await sync.wait();
        assert.equal(result?.remotes[0].sent, 2, sync.stderr);
        if (sync.stderr.split('sent 2 commits').length > 2) repeats += 1;
      }
      assert.ok(repeats > 0, 'no attempt has sent the commits again');
    }));

  it('fails as unreachable when its time is over', () =>
    inWorld(async (world) => {
      const [, ben] = await cutOff(world);
      assert.equal((await ben.start('sync', '--retry', '1m').wait()).exit, 15);
    }));
});
