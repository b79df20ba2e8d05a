/**
 * Repeats scenarios with a process for each command, which shows faults of the build. The other tiers
 * run all scenarios within one process. `npm run soak -- system` repeats all that need no simulation.
 */
import { runWithBuiltProgram } from '../scenarios/runner/built.js';
import { needsSimulation, scenariosIn } from '../scenarios/runner/run.js';
import { ALL_ROUNDS } from '../support/seed.js';

/** Short scenarios with commands that few other tests of the built program run. */
const USUAL = ['history/undo.txt', 'rights/requests.txt'];

describe('the built program in the scenario', () => {
  const paths = ALL_ROUNDS ? scenariosIn('.').filter((path) => !needsSimulation(path)) : USUAL;
  for (const path of paths) it(path, () => runWithBuiltProgram(path));
});
