import assert from 'node:assert/strict';
import { SEED } from '../../support/seed.js';
import { runTogether, settingOf } from './run.js';

describe('people’s commands', function () {
  // Between them, these have each feature and each way. `npm run soak -- together` has each pair.
  for (const seed of [0, 2, 4, 6, 8].map((offset) => SEED * 55 + offset)) {
    const { way, features } = settingOf(seed);
    it(`keep their word by ${way}, with ${features.join(' and ')}, seed ${seed}`, async () => {
      assert.ok((await runTogether(seed)) > 0, 'the doctors never said ok');
    });
  }
});
