import { runWithBuiltProgram } from '../scenarios/runner/built.js';
import { needsSimulation, scenariosIn } from '../scenarios/runner/run.js';

describe('the built program in the scenario', () => {
  for (const path of scenariosIn('.').filter((each) => !needsSimulation(each))) {
    it(path, () => runWithBuiltProgram(path));
  }
});
