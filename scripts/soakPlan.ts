/** The sets of soaks that `npm run soak:planned` runs. */
import { allSoaks } from './soaks/all.js';
import type { SoakNeeds } from './soaks/soak.js';

export interface PlannedSoak extends SoakNeeds {
  readonly soak: string;
  readonly short?: boolean;
  /** Fewer runs than the soak's default. */
  readonly n?: number;
  /** The first seed, which for some soaks is the number of a check. */
  readonly seed?: number;
  /** The soak passes at any speed. So it runs beside the others, in the time that they leave. */
  readonly isPatient?: boolean;
}

const SOAKS = allSoaks(false);

function planned(soak: string, changes: Partial<PlannedSoak> = {}): PlannedSoak {
  const found = SOAKS.get(soak);
  if (found === undefined) throw new Error(`there is no soak ${soak}`);
  return { soak, ...found.needs, isPatient: found.isPatient === true, ...changes };
}

export const SOAK_PLAN = {
  /** `.ci/run --full`: at most two minutes. */
  ci: [planned('release', { short: true })],

  /** `npm run release`: about twenty minutes on two cores. */
  release: [
    // The comparison of the scenarios is simulated, and takes one core for that long.
    planned('release', { n: 1, isPatient: true }),
    planned('release', { n: 6, seed: 2 }),
    planned('kill', { n: 20 }),
    planned('anchorkill', { n: 2 }),
    planned('application', { n: 10 }),
    planned('application-operator', { n: 5 }),
    planned('application-runners', { n: 5 }),
    planned('application-damage', { n: 5 }),
    planned('together', { n: 5 }),
    planned('accidents', { n: 5 }),
    planned('converge', { n: 50 }),
    planned('crash', { n: 50 }),
  ],

  /** By hand: about an hour on two cores. */
  short: [...SOAKS.keys()].map((soak) => planned(soak, { short: true })),

  /** `.github/workflows/weekly.yml`: each on a machine of its own, for at most six hours. */
  weekly: [...SOAKS.keys()].map((soak) => planned(soak)),
} satisfies Record<string, readonly PlannedSoak[]>;
