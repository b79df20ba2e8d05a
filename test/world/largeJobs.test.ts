import assert from 'node:assert/strict';
import { inWorld } from './load.js';

describe('jobs that are submitted together', () => {
  it('all run, even if their commands are too long for one commit', () =>
    inWorld(async (world) => {
      const desk = world.machine('desk');
      await desk.ok('init', '--no-recovery-key');
      const command = ['sleep', '1', 'x'.repeat(50_000)];
      await desk.inLibrary((workspace) =>
        Promise.all(Array.from({ length: 5 }, () => workspace.submitJob(command))),
      );
      const worker = desk.start('worker');
      await world.advance(10_000);
      await worker.stop();
      const { items } = await desk.ok('job', 'list');
      assert.deepEqual(
        items.map(({ state }: { state: string }) => state),
        Array(5).fill('succeeded'),
      );
    }));
});
