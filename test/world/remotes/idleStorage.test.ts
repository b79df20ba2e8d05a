/** The requests of real commands to a bucket. `test/live/pace.test.ts` runs the rules for whole days. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';

const MINUTE_MS = 60_000;

describe('an idle bucket', () => {
  it('gets a request every two minutes from wn up and a worker together, and a save soon', () =>
    inWorld(async (world) => {
      const desk = world.machine('desk');
      await desk.ok('init', '--no-recovery-key');
      await desk.ok('remote', 'add', 'origin', 's3://bucket/notes');
      await desk.ok('sync');
      const { command: up } = await desk.serve('up', '--foreground', '--listen', '127.0.0.1:0');
      const worker = desk.start('worker');
      await world.advance(6 * MINUTE_MS);
      const before = world.network.storageRequests;
      await world.advance(4 * MINUTE_MS);
      assert.equal(world.network.storageRequests - before, 2);
      desk.write('a.md', 'Buy milk.\n');
      await world.advance(6_000);
      const { clean, remotes } = await desk.ok('status');
      assert.deepEqual([clean, remotes[0].ahead], [true, 0]);
      for (const command of [worker, up]) await command.stop();
    }));
});
