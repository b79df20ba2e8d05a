import assert from 'node:assert/strict';
import { firstSeeds } from '../../support/seed.js';
import { sourceWithFault } from '../load.js';
import { RECOVERY_FAULTS } from './recovery/plantedFaults.js';
import { runRecovery } from './recovery/run.js';

describe('lost anchors, a recovery from behind, and copies that return late', () => {
  for (const seed of firstSeeds([46, 57, 7, 1, 2, 3, 4, 38])) {
    it(`repeat no number that a synced copy has seen, with the seed ${seed}`, () =>
      runRecovery(seed));
  }

  it('have faults that can be planted', () => {
    for (const fault of Object.values(RECOVERY_FAULTS))
      assert.doesNotThrow(() => sourceWithFault(fault));
  });
});
