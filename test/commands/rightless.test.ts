/** A voter whose own right has ended while it takes part. */
import assert from 'node:assert/strict';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { openRepositoryAt, type Repository } from '../../src/app/workspace/repository.js';
import { routeOf } from '../../src/app/group/route.js';
import type { Voter } from '../../src/app/group/voter.js';
import { nodeClock } from '../../src/node/clock.js';
import { memoryContext } from '../cli/memory.js';
import { eventually } from '../support/anchor.js';
import { workspaceOfOne, type Machine } from './machine.js';

const LEASE_MS = 1_000;

describe('a voter without a right', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  let repository: Repository;
  const context = memoryContext({ clock: nodeClock, lockTimeoutMs: 10_000 });

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' }));
    await desk.ok('claim', 'a.md', '--for', `${LEASE_MS}ms`);
    const location = repositoryLocationAt(desk.folder);
    assert(location !== null);
    repository = await openRepositoryAt({ ...context, env: { WN_HOME: desk.home } }, location);
  });
  afterEach(async () => {
    await repository.close();
    dispose();
  });

  it('goes on when a claim is over, and ends it once it has a right again', async () => {
    const { authority } = repository.replica;
    const actingCaps = authority.actingCaps.bind(authority);
    let hasRight = false;
    authority.actingCaps = (...asked) => (hasRight ? actingCaps(...asked) : []);
    const work = async (voter: Voter): Promise<void> => {
      const claims = (): number =>
        [...voter.ledger.state.nodes.entries()].filter(([, { claim }]) => claim !== null).length;
      // A new leader gives the claim its full time again.
      await new Promise((resolve) => setTimeout(resolve, 3 * LEASE_MS));
      await voter.refresh({ timeoutMs: 5_000 });
      assert.equal(claims(), 1);
      hasRight = true;
      await eventually('its end', () => Promise.resolve(claims() === 0));
    };
    await routeOf(context, repository, {}).voter.withVoter(work, () => assert.fail('no member'));
  });
});
