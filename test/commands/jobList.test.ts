/** What a worker keeps in memory of the workspace's jobs. */
import assert from 'node:assert/strict';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { OpenJobCache } from '../../src/jobs/dispatch/openJobs.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { workspaceOfTwo } from './machine.js';

describe('the jobs that a worker knows', function () {
  it('include an ended one only as long as another waits for it', async () => {
    const { desk, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' });
    try {
      const { job: first } = await desk.ok('job', 'submit', '--', 'false');
      await desk.run('worker', '--once');
      const { job: next } = await desk.ok('job', 'submit', '--after', first, '--', 'true');
      const env = { WN_HOME: desk.home, CI: 'true' };
      const context = memoryContext({ cwd: desk.folder, env, clock: nodeClock });
      const { replica } = await openCurrentRepository(context);
      const jobs = new OpenJobCache(replica);
      const known = (): readonly string[] => [...jobs.all()].map(({ job }) => job.name);
      jobs.readChanged(jobs.allNodes(), () => false);
      assert.deepEqual(known(), [next]);
      const found = jobs.findRunnable(first);
      assert.equal(found?.state, 'failed');
      assert.equal(jobs.findRunnable(first), found, 'it is read only once');
      const { node } = jobs.find(next)!;
      await desk.ok('job', 'cancel', next);
      replica.catchUp();
      jobs.readChanged([node], () => false);
      assert.deepEqual(known(), []);
    } finally {
      dispose();
    }
  });
});
