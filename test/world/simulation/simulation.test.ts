import assert from 'node:assert/strict';
import { rounds, SEED } from '../../support/seed.js';
import { runApplication } from './run.js';

describe('the simulated application', function () {
  this.timeout(300_000);

  // Three seeds in a row have no anchor, one and three.
  for (const seed of [SEED, SEED + 1, SEED + 2]) {
    it(`keeps its promises with seed ${seed}`, async () => {
      await runApplication(seed, { steps: rounds(120) });
    });
  }

  it('repeats a run exactly', async () => {
    const run = (): Promise<string> => runApplication(2, { steps: 20 });
    assert.equal(await run(), await run());
  });
});
