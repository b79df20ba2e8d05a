import assert from 'node:assert/strict';
import { SEED } from '../../support/seed.js';
import { runApplication } from './run.js';

describe('the simulated application', function () {
  this.timeout(300_000);

  // Three seeds in a row have no anchor, one and three.
  for (const seed of [SEED, SEED + 1, SEED + 2]) {
    it(`keeps its promises with seed ${seed}`, async () => void (await runApplication(seed)));
  }

  it('repeats a run exactly', async () => {
    const run = (): Promise<string> => runApplication(2, { steps: 30 });
    assert.equal(await run(), await run());
  });
});
