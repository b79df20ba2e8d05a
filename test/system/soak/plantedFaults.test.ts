import { COMMON_FAULTS, findFault } from '../../world/simulation/plantedFaults.js';

/**
 * Each fault needs a bundle of its own. `npm run soak -- faults` plants all, and
 * `test/world/simulation/simulation.test.ts` has the runs that fail with any of the common faults.
 */
const FAULT = 'a request that is sent twice';

describe('the simulation', function () {
  this.timeout(300_000);

  it(`finds ${FAULT}`, async () =>
    console.log(`      ${await findFault(COMMON_FAULTS[FAULT]!, 30)}`));
});
