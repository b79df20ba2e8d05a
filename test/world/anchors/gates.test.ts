/** What an anchor keeps from devices that have a valid right in the workspace. */
import assert from 'node:assert/strict';
import { startSimFleet, WORKER } from '../fleet.js';
import { inWorld } from '../load.js';

describe('an anchor', () => {
  it('exchanges nothing with a device on its list `refuse`', () =>
    inWorld(async (world) => {
      const [ann, ben, host] = [world.machine('ann'), world.machine('ben'), world.machine('a1')];
      await ann.ok('init', '--no-recovery-key');
      const anchor = await host.serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      await ben.ok('join', (await ann.ok('invite')).ticket, '.');
      await anchor.command.stop();
      host.write('root/anchor.json', JSON.stringify({ refuse: [(await ben.ok('id')).device] }));
      await host.serveAnchor();
      await ann.ok('new', 'later.md');
      await ann.ok('sync');
      assert.equal((await ben.run('sync')).exit, 12);
      assert.equal(ben.has('later.md'), false);
    }));

  it('offers no job to a worker whose right `execute` has ended', () =>
    inWorld(async (world) => {
      const { ann, submit } = await startSimFleet(world, 1, 0, {});
      const host = world.machine('host');
      for (const act of [['write,strong'], ['write,strong,execute', '--expires', '20s']]) {
        await host.ok('join', (await ann.ok('invite', '--act', ...act)).ticket, '.');
        await host.ok('sync');
      }
      const worker = host.start(...WORKER);
      await world.advance(21_000);
      await submit('job', '--', 'true');
      await world.advance(2_000);
      assert.match(worker.output, /^waiting for jobs[^\n]*\n$/);
      assert.ok(worker.isRunning);
    }));
});
