/** `wn purge` of jobs, with a worker behind an anchor. Each test searches all their bytes. */
import assert from 'node:assert/strict';
import { startSimFleet } from '../fleet.js';
import { inWorld } from '../load.js';
import { secretsIn } from './secrets.js';

const SCRIPTS = {
  'loop.js': `export default async (job, { word }) => {
    for (;;) await job.run(['echo', word]).then(() => job.run(['sleep', '1']));
  };`,
};

describe('wn purge of a job', function () {
  it('stops it, and erases its steps and output in one round', () =>
    inWorld(async (world) => {
      const { ann, workers, submit, until } = await startSimFleet(world, 1, 1, SCRIPTS);
      await submit('loop', 'loop.js', '--input', 'word=SECRET-loop');
      await until('loop (1): running');
      const { paths } = await ann.ok('purge', 'jobs/loop.md', '--yes');
      assert.deepEqual(paths, ['jobs/loop.1.txt', 'jobs/loop.md']);
      await world.advance(2_000);
      assert.deepEqual(secretsIn(world), []);

      // This worker misses the cancellation, and comes back after the purge. It prints meanwhile,
      // because its commands wait for no fetch.
      const { machine } = workers[0]!;
      await submit('late', 'loop.js', '--input', 'word=SECRET-late', '--env', 'WN_JOB_FILES=own');
      await until('late (1): running');
      world.network.cut(machine.name, 'a0');
      const { note } = await ann.ok('purge', 'jobs/late.md', '--yes');
      world.network.heal();
      await until('late (1): lost');
      await submit('next', '--', 'true');
      await until('next (1): succeeded');
      await ann.ok('purge', /run: wn purge (\S+)/.exec(note)![1]!, '--yes');
      await world.advance(2_000);
      assert.deepEqual(secretsIn(world), []);
    }));

  it('finds the files of a job that was cleared away, and its key stays used', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('wn.yaml', 'jobs:\n  keep: 10s\n');
      ann.write('jobs/note.md', 'No job.\n');
      ann.write('jobs/note.in', 'Stays.\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      await ann.ok('job', 'submit', '--key', 'once', '--', 'echo', 'SECRET-once');
      await ann.ok('worker', '--once');
      await world.advance(20_000);
      await ann.run('worker', '--once');
      assert.equal(ann.has('jobs/once.md'), false);
      const { paths, left } = await ann.ok('purge', 'jobs/once.md', '--yes');
      assert.deepEqual([paths, left], [['jobs/once.1.txt', 'jobs/once.md'], []]);
      assert.deepEqual(secretsIn(world), []);
      await ann.ok('job', 'submit', '--key', 'once', '--', 'true');
      assert.equal(ann.has('jobs/once.md'), false);
      assert.deepEqual((await ann.ok('purge', 'jobs/note.md', '--yes')).paths, ['jobs/note.md']);
    }));
});
