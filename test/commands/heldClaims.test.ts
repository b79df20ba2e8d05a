/** Claims of worker processes that share a copy. */
import assert from 'node:assert/strict';
import { WorkerClaimRegistry } from '../../src/jobs/worker/workerClaims.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { workspaceOfTwo } from './machine.js';

describe('the claims of a worker that is gone', function () {
  it('are found once by one beside it, which writes nothing more', async () => {
    const { desk, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' });
    try {
      const env = { WN_HOME: desk.home, CI: 'true' };
      const context = memoryContext({ cwd: desk.folder, env, clock: nodeClock });
      const { replica } = await openCurrentRepository(context);
      const [steady, mortal] = [
        await WorkerClaimRegistry.open(replica),
        await WorkerClaimRegistry.open(replica),
      ];
      const [ended, ...held] = [6, 7, 8].map((token) => ({ token, entry: token - 5 }));
      await Promise.all([ended!, ...held].map((claim) => mortal.add(claim)));
      await mortal.remove(ended!);
      assert.deepEqual(await steady.orphaned(), [], 'it lives');
      // As the system does when a process dies.
      Reflect.get(mortal, 'release').call(null);
      assert.deepEqual(await steady.orphaned(), held);
      replica.tables.mark = () => assert.fail('an idle worker writes');
      assert.deepEqual(await steady.orphaned(), []);
    } finally {
      dispose();
    }
  });
});
