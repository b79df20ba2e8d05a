import assert from 'node:assert/strict';
import { firstSeeds } from '../../support/seed.js';
import { sourceWithFault } from '../load.js';
import { RETENTION_FAULTS } from './retention/plantedFaults.js';
import { runRetention } from './retention/run.js';

describe('damage, purges, wn gc and full disks together', () => {
  for (const seed of firstSeeds([33, 41, 49, 1, 2, 3, 4, 6, 28, 81])) {
    it(`keep their three properties with the seed ${seed}`, async () => {
      await runRetention(seed);
    });
  }

  it('have faults that can be planted', () => {
    for (const fault of Object.values(RETENTION_FAULTS))
      assert.doesNotThrow(() => sourceWithFault(fault));
  });
});
