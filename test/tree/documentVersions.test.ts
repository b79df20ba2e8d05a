/** The texts that a walk through a history reads equal those that the merge engine gives. */
import assert from 'node:assert/strict';
import { commitsNewestFirst, frontierNow } from '../../src/repo/history/frontier.js';
import { stateAtFrontier } from '../../src/repo/past/past.js';
import { OldMerges } from '../../src/tree/versions/oldMerges.js';
import { Versions } from '../../src/tree/versions/versions.js';
import { settle } from '../simulation/agreement.js';
import { takeStep } from '../simulation/converge.js';
import { Ledger } from '../simulation/ledger.js';
import { User } from '../simulation/user.js';
import { World } from '../simulation/world.js';
import { firstSeeds } from '../support/seed.js';
import { varyThresholds } from '../support/thresholds.js';

const STEPS = 80;

describe('the earlier texts for diffs and blame', () => {
  varyThresholds();

  for (const seed of firstSeeds([1, 2, 3, 4, 5, 6])) {
    it(`are those that a fold of the past gives, in either order (seed ${seed})`, async () => {
      const world = await World.begin(seed, 3);
      const ledger = new Ledger();
      const users = new Map(world.devices.map((device) => [device, new User(device, ledger)]));
      for (let step = 0; step < STEPS; step++) {
        world.passTime();
        await takeStep(world, users);
      }
      await settle(world);
      const { replica } = world.devices[0]!;
      const oldMerges = new OldMerges(replica);
      compare(replica, new Versions(replica, oldMerges));
      await oldMerges.save();
      compare(replica, new Versions(replica, new OldMerges(replica)));
    });
  }

  function compare(replica, versions) {
    const commits = [...commitsNewestFirst(replica.history, frontierNow(replica.history))];
    for (const { log, seq } of [...commits, ...commits.toReversed()]) {
      const ref = { log, seq };
      for (const { frontier } of [versions.after(ref), versions.before(ref)]) {
        const { fold } = stateAtFrontier(replica, frontier);
        for (const node of versions.nodesIn(ref)) {
          const expected = fold.documents.text(node, fold.node(node).document);
          assert.equal(versions.of(node).document.textAt(frontier), expected);
        }
      }
    }
  }
});
