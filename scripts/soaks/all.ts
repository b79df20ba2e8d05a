/** All soaks by their names. Most short forms take under a minute; `systemd` and `wine` take longest. */
import { plantedBugSoaks } from './plantedBugs.js';
import { processSoaks } from './processes.js';
import { simulationSoaks } from './simulations.js';
import type { Size, Soak } from './soak.js';
import { suiteSoaks } from './suites.js';
import { systemSoaks } from './systems.js';

export function allSoaks(isShort: boolean): ReadonlyMap<string, Soak> {
  const size: Size = (whole, short) => (isShort ? short : whole);
  // The suites take both cores, so they come late. Beside them, `systemd` would miss its time limit.
  const lists = [systemSoaks, processSoaks, suiteSoaks, simulationSoaks, plantedBugSoaks];
  return new Map(lists.flatMap((soaksOf) => Object.entries(soaksOf(size))));
}
