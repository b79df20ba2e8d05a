/** The simulations of whole commands with small thresholds. Their other runs keep the real values. */
import { SEED } from '../../support/seed.js';
import { withThresholds } from '../../support/thresholds.js';
import { runAccidents } from '../folders/accidents.js';
import { runTogether } from '../together/run.js';
import { runRecovery } from './recovery/run.js';
import { runRetention } from './retention/run.js';
import { damagedShapeOf, runApplication, upgradedShapeOf } from './run.js';
import { runStaff } from './staff/run.js';

const SIMULATIONS: Readonly<Record<string, (seed: number) => Promise<unknown>>> = {
  'the application with anchors': (seed) =>
    runApplication(seed, { steps: 15, shape: { people: 3, anchors: 3, hasWorkers: true } }),
  'the application with a bucket that decides': (seed) =>
    runApplication(seed, {
      steps: 20,
      shape: { people: 3, anchors: 0, hasWorkers: false, bucketDecides: true },
    }),
  'the application with damage': (seed) =>
    runApplication(seed, { steps: 12, shape: damagedShapeOf(seed) }),
  'the application across an upgrade': (seed) =>
    runApplication(seed, { shape: upgradedShapeOf(seed) }),
  staff: runStaff,
  recovery: runRecovery,
  retention: runRetention,
  together: runTogether,
  accidents: runAccidents,
};

describe('with small thresholds, the simulation of', () => {
  for (const [at, [name, run]] of Object.entries(SIMULATIONS).entries()) {
    // With the usual `SEED`, none of these is a seed that keeps the real values.
    const seed = SEED + 2 * at;
    it(`${name} keeps its properties (seed ${seed})`, () => withThresholds(seed, () => run(seed)));
  }
});
