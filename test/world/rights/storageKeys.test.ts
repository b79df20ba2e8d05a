import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const BUCKET = 's3://bucket/work';

/** Ann has invited Ben and Eve, and all know each other. */
async function startTeam(world: SimWorld): Promise<[SimMachine, SimMachine, SimMachine]> {
  const [ann, ben, eve] = [world.machine('ann'), world.machine('ben'), world.machine('eve')];
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', BUCKET);
  for (const device of [ben, eve]) {
    await ann.ok('sync');
    await ann.ok('invite', '--via', BUCKET, '--out', `../for-${device.name}`);
    await device.ok('join', `../for-${device.name}`, '.');
  }
  await ben.ok('sync');
  return [ann, ben, eve];
}

describe('the key of a storage', () => {
  it('doesn’t reach a revoked device through the push of a copy that is behind', () =>
    inWorld(async (world) => {
      const [ann, ben, eve] = await startTeam(world);
      await ann.ok('device', 'revoke', 'eve');
      ann.write('secret.md', 'After Eve.\n');
      await ann.ok('sync', '-m', 'a secret');
      ben.write('ben.md', 'Ben.\n');
      await ben.ok('commit', '-m', 'behind');
      await ben.ok('push');
      await eve.run('sync');
      assert.ok(!eve.has('secret.md'));
      ben.write('ben.md', 'Ben again.\n');
      await ben.ok('sync', '-m', 'again');
      assert.equal(ben.read('secret.md'), 'After Eve.\n');
    }));

  it('stays in use after a runner without a commit has passed it on', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('anchors', 'add', (await world.machine('anchor').serveAnchor()).address);
      await ann.ok('remote', 'add', 'bucket', BUCKET);
      await ann.ok('invite', '--out', '../ticket');
      await ann.ok('sync');
      const [first, second] = [world.machine('first'), world.machine('second')];
      await first.ok('join', '../ticket', '.', '--as', 'ci');
      // The bucket hears of the new reader only from the first runner.
      world.network.cut('ann', world.network.storageHost);
      await ann.ok('invite', '--out', '../other');
      await ann.ok('sync', 'anchor');
      await first.ok('sync');
      await second.ok('join', '../ticket', '.', '--as', 'ci');
      second.write('result.md', 'Done.\n');
      await second.ok('sync', '-m', 'result');
      await first.ok('sync');
      assert.equal(first.read('result.md'), 'Done.\n');
    }));
});
