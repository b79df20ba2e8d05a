import assert from 'node:assert/strict';
import { EarlyRequestGate } from '../../src/app/group/earlyRequests.js';
import { newNonce, signProposal } from '../../src/app/group/requests/requests.js';
import { openLedger } from '../../src/app/workspace/ledger.js';
import { openCurrentRepository, type Repository } from '../../src/app/workspace/repository.js';
import type { Decider } from '../../src/consensus/driver/decider.js';
import { nodeClock } from '../../src/node/clock.js';
import { SharedReplica } from '../../src/sync/shared.js';
import { memoryContext } from '../cli/memory.js';
import { workspaceOfOne } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

describe('a request that is sent beside its commits', () => {
  it('is passed on only by a copy that has them', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'One.\n' });
    copyFolder(desk.folder, `${desk.folder}-behind`);
    await desk.ok('set', 'a.md', 'n=1');
    const open = (cwd: string) =>
      openCurrentRepository(memoryContext({ cwd, env: { WN_HOME: desk.home }, clock: nodeClock }));
    const [current, behind] = [await open(desk.folder), await open(`${desk.folder}-behind`)];
    try {
      const { replica, signer } = current;
      const signed = signProposal(replica, await openLedger(replica), await signer(), {
        actions: [{ action: 'claim', nodes: [replica.view.entry('a.md')!.node], leaseMs: 60_000 }],
        expects: [],
        nonce: newNonce(replica),
      });
      const voter = { submit: async () => 7 } as unknown as Decider;
      const submitAt = (copy: Repository) =>
        new EarlyRequestGate(voter, new SharedReplica(copy.replica, nodeClock)).submit([signed], {
          timeoutMs: 20,
          hops: 0,
          isEarly: true,
        });
      await assert.rejects(submitAt(behind), { code: 'busy' });
      assert.equal(await submitAt(current), 7);
    } finally {
      await Promise.all([current.close(), behind.close()]).finally(dispose);
    }
  });
});
