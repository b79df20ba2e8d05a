import assert from 'node:assert/strict';
import { sample } from '../../support/seed.js';
import { sourceWithFault } from '../../world/load.js';
import { COMMON_FAULTS, findFault } from '../../world/simulation/plantedFaults.js';

/**
 * Each fault needs a bundle of its own. `npm run soak -- system` plants all, and
 * `test/world/simulation/simulation.test.ts` has the runs that fail with any of the common faults.
 */
const USUAL = 'a request that is sent twice';

describe('the simulation', function () {
  this.timeout(300_000);

  for (const name of sample(Object.keys(COMMON_FAULTS), (each) => each === USUAL)) {
    it(`finds ${name}`, async () =>
      console.log(`      ${await findFault(COMMON_FAULTS[name]!, 30)}`));
  }

  it('can plant each common fault', () => {
    for (const fault of Object.values(COMMON_FAULTS))
      assert.doesNotThrow(() => sourceWithFault(fault));
  });
});
