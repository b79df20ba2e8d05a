/**
 * Repeats scenarios with a process for each command. The other tiers run them all within one process.
 * That takes a fraction of the time, so only a third runs here, unless ALL_SCENARIOS is set.
 */
import { crc32 } from 'node:zlib';

import { runWithBuiltProgram } from '../scenarios/runner/built.js';
import { needsSimulation, scenariosIn } from '../scenarios/runner/run.js';

/** By name, so that a new scenario doesn't change which others run. */
const isChosen = (path: string): boolean =>
  process.env['ALL_SCENARIOS'] !== undefined || crc32(path) % 3 === 0;

describe('the built program in the scenario', () => {
  for (const path of scenariosIn('.').filter((each) => isChosen(each) && !needsSimulation(each))) {
    it(path, () => runWithBuiltProgram(path));
  }
});
