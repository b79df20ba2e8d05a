/** The series that the alerts for jobs read, and a worker's readiness. */
import assert from 'node:assert/strict';
import { startSimFleet, WORKER } from '../fleet.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';

const LOST = 'wn_jobs_lost_workers_total';
const SCRIPTS = { 'nap.js': `export default (job) => job.sleep('10s');`, 'task.md': 'A task.\n' };

async function valueOf(world: SimWorld, name: string, queue?: string, at = 'a0'): Promise<number> {
  const labels = `workspace="\\w+"${queue === undefined ? '' : `,queue="${queue}"`}`;
  const page = await world.network.statusPage(at, '/metrics');
  return Number(new RegExp(`^${name}{${labels}} (.+)$`, 'm').exec(page)?.[1]);
}

describe('alerts for jobs', () => {
  it('see a lost worker at each anchor, although its job has ended between two scrapes', () =>
    inWorld(async (world) => {
      const { ann, workers, submit, until } = await startSimFleet(world, 3, 2, SCRIPTS);
      const counts = async (): Promise<readonly number[]> => [
        await valueOf(world, LOST, undefined, 'a0'),
        await valueOf(world, LOST, undefined, 'a1'),
        await valueOf(world, LOST, undefined, 'a2'),
      ];
      assert.deepEqual(await counts(), [0, 0, 0]);
      await submit('build', '--', 'sleep', '5');
      await until('build (1): running');
      await workers.find(({ stdout }) => stdout.includes('build (1)'))!.kill();
      await until('build (2): succeeded');
      assert.deepEqual([await counts(), await counts()].flat(), [1, 1, 1, 1, 1, 1]);

      await ann.ok('sync');
      assert.match(await ann.text('list', 'jobs/', 'lost>0'), /build/);
    }));

  it('see a queue whose only worker was lost', () =>
    inWorld(async (world) => {
      const { workers, submit, until } = await startSimFleet(world, 1, 1, SCRIPTS);
      const series = async (): Promise<readonly number[]> => [
        await valueOf(world, 'wn_jobs_due', 'default'),
        await valueOf(world, 'wn_jobs_running', 'default'),
        await valueOf(world, LOST),
      ];
      await submit('build', '--', 'sleep', '600');
      await until('build (1): running');
      await world.advance(1_000);
      assert.deepEqual(await series(), [0, 1, 0]);
      await workers[0]!.kill();
      await world.advance(20_000);
      assert.deepEqual(await series(), [1, 0, 1]);
    }));

  it('count no failure, pause, cancellation, deletion or claim on a task as a lost worker', () =>
    inWorld(async (world) => {
      const { ann, submit, until } = await startSimFleet(world, 1, 1, SCRIPTS);
      await ann.ok('claim', 'task.md', '--for', '10s');
      await submit('fails', '--', 'false');
      await submit('nap', 'nap.js');
      await until('nap (1): succeeded');
      for (const name of ['cancelled', 'deleted']) {
        await submit(name, '--', 'sleep', '600');
        await until(`${name} (1): running`);
      }
      await ann.ok('sync');
      await ann.ok('job', 'cancel', 'cancelled');
      await ann.ok('rm', '--strong', 'jobs/deleted.md');
      await world.advance(20_000);
      assert.equal(await valueOf(world, LOST), 0);
    }));
});

describe('a worker that drains', () => {
  it('is alive but not ready, and isn’t lost', () =>
    inWorld(async (world) => {
      const { workers, submit, until } = await startSimFleet(world, 1, 1, SCRIPTS);
      const { machine } = workers[0]!;
      await workers.pop()!.stop();
      const worker = machine.start(...WORKER, '--http', '127.0.0.1:9100');
      workers.push(worker);
      const answer = (path: string): Promise<string> => world.network.statusPage('w0', path);
      await submit('build', '--', 'sleep', '20');
      await until('build (1): running');
      assert.equal(await answer('/readyz'), 'ready\n');

      worker.interrupt();
      await world.advance(5_000);
      assert.deepEqual([await answer('/readyz'), await answer('/healthz')], ['draining\n', 'ok\n']);
      await worker.wait();
      assert.match(worker.stdout, /build \(1\): succeeded/);
      assert.equal(await valueOf(world, LOST), 0);
    }));
});
