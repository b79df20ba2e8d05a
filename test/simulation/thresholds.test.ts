/** The simulations of this folder with small thresholds. Their other runs keep the real values. */
import { rounds, SEED } from '../support/seed.js';
import { withThresholds } from '../support/thresholds.js';
import { runHistory } from './converge.js';
import { runCrashes } from './crash.js';
import { runDeps } from './deps.js';
import { runRevoking } from './revoking.js';
import { runShrinking } from './shrink.js';
import { runStorage } from './storage.js';
import { runStrong } from './strong.js';
import { runVerdicts } from './verdicts.js';

const SIMULATIONS: Readonly<Record<string, (seed: number) => Promise<unknown>>> = {
  converge: (seed) =>
    runShrinking((at, steps, story) => runHistory(at, { steps }, story), seed, 40),
  moves: (seed) =>
    runShrinking(
      (at, steps, story) => runHistory(at, { steps, devices: 2, moving: true }, story),
      seed,
      40,
    ),
  verdicts: (seed) =>
    runShrinking((at, steps, story) => runVerdicts(at, { steps }, story), seed, 40),
  revoking: (seed) => runShrinking(runRevoking, seed, 40),
  crash: (seed) => runShrinking(runCrashes, seed, 40),
  strong: (seed) => runShrinking((at, steps, story) => runStrong(at, { steps }, story), seed, 40),
  storage: (seed) => runStorage(seed, { devices: 10, rounds: 5 }),
  deps: (seed) => runDeps(seed, 16),
};

describe('with small thresholds, the simulation', () => {
  for (const [name, run] of Object.entries(SIMULATIONS)) {
    for (let seed = SEED; seed < SEED + rounds(9); seed++)
      it(`${name} keeps its properties (seed ${seed})`, () =>
        withThresholds(seed, () => run(seed)));
  }
});
