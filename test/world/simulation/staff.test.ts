import { firstSeeds, SEED } from '../../support/seed.js';
import { runStaff } from './staff/run.js';

describe('the simulated staff', () => {
  for (const seed of firstSeeds([SEED, SEED + 1, SEED + 2])) {
    it(`keeps its three properties while people come and go, with the seed ${seed}`, async () => {
      await runStaff(seed);
    });
  }
});
