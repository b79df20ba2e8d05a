import { SEED } from '../../support/seed.js';
import { runAccidents } from './accidents.js';

describe('a folder whose devices are rolled back and cloned', function () {
  for (const seed of [SEED, SEED + 2, SEED + 3])
    it(`keeps each saved version, with seed ${seed}`, () => runAccidents(seed));
});
