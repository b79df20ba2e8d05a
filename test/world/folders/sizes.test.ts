import { rounds, SEED } from '../../support/seed.js';
import { withThresholds } from '../../support/thresholds.js';
import { WAYS } from './devices.js';
import { runSizes } from './sizes.js';

describe('a commit holds what is on disk, at every size', () => {
  // The seed also chooses the kind of remote.
  for (let seed = SEED; seed < SEED + rounds(4, 1) * WAYS.length; seed++)
    it(`with seed ${seed}`, () => withThresholds(seed, () => runSizes(seed, 12)));
});
