import assert from 'node:assert/strict';
import { ALL_ROUNDS } from '../../support/seed.js';
import { sourceWithFault } from '../../world/load.js';
import { COMMON_FAULTS, findFault } from '../../world/simulation/plantedFaults.js';

/**
 * Each fault needs a bundle of its own. Of these two, one shows during the steps and one at the end.
 * `test/world/simulation/simulation.test.ts` has the runs that fail with any of the common faults.
 */
const USUAL = ['a request that is sent twice', 'a command that goes on after its claim is lost'];

describe('the simulation', function () {
  this.timeout(300_000);

  for (const name of ALL_ROUNDS ? Object.keys(COMMON_FAULTS) : USUAL) {
    it(`finds ${name}`, async () =>
      console.log(`      ${await findFault(COMMON_FAULTS[name]!, 30)}`));
  }

  it('can plant each common fault', () => {
    for (const fault of Object.values(COMMON_FAULTS))
      assert.doesNotThrow(() => sourceWithFault(fault));
  });
});
