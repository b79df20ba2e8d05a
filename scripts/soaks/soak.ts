/** What a soak is. The files beside this one list the soaks, and `all.ts` joins the lists. */
import assert from 'node:assert/strict';

/** What a soak needs besides the programs of `.ci/programs`. */
export interface SoakNeeds {
  /** Packages, separated by spaces. */
  readonly debian?: string;
  readonly conda?: string;
  /** Another project that the soak reads. The weekly workflow checks it out into `outside`. */
  readonly repository?: string;
  readonly ref?: string;
}

export interface Soak {
  readonly what: string;
  readonly n: number;
  /** Throws if a property doesn't hold. May return a text about the runs so far. */
  readonly run: (seed: number, steps: number) => Promise<unknown>;
  readonly end?: () => void | Promise<void>;
  readonly needs?: SoakNeeds;
  /** True if the soak passes at any speed, so that it can run in the time that others leave. */
  readonly isPatient?: boolean;
  /** True if each seed also draws small thresholds (`test/support/thresholds.ts`). */
  readonly variesThresholds?: boolean;
}

/** Chooses the value for the whole soak, or the one for its short form. */
export type Size = <T>(whole: T, short: T) => T;

/**
 * The runs of a soak whose seed is the number of an item. The short form has `shortCount` items,
 * spread evenly over the list.
 */
export function eachOf<T>(
  all: readonly T[],
  size: Size,
  shortCount: number,
  run: (item: T) => Promise<unknown>,
): Pick<Soak, 'n' | 'run'> {
  const n = size(all.length, shortCount);
  const itemOf = (number: number): T =>
    all[Math.floor(((number - 1) * all.length) / n)] ?? assert.fail(`there is no item ${number}`);
  return { n, run: (number) => run(itemOf(number)) };
}
