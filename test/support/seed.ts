/**
 * The seed of all property tests, and one of the seeds of each simulation. It is fixed, so that a run
 * repeats. `npm run soak -- seeds` tries others; `SEED=7 npm test` repeats one of those.
 * `.mocharc.json` loads this file before any test.
 */
import fc from 'fast-check';

export const SEED = Number(process.env['SEED'] ?? 1_000);

fc.configureGlobal({ seed: SEED });

/** True in `npm run soak -- seeds` and `npm run soak -- system`. */
export const ALL_ROUNDS = process.env['ALL_ROUNDS'] === '1';

/** Costly loops usually run only a part of their rounds, by default a third. */
export function rounds(all: number, usual = Math.ceil(all / 3)): number {
  return ALL_ROUNDS ? all : usual;
}

/** The same for a list of seeds. */
export function firstSeeds(all: readonly number[]): readonly number[] {
  return all.slice(0, rounds(all.length));
}
