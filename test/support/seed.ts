/**
 * The seed of all property tests, and one of the seeds of each simulation. It is fixed, so that a run
 * repeats. `npm run soak -- seeds` tries others; `SEED=7 npm test` repeats one of those.
 * `.mocharc.json` loads this file before any test.
 */
import * as fc from 'fast-check';

export const SEED = Number(process.env['SEED'] ?? 1_000);

fc.configureGlobal({ seed: SEED });

/** True in `npm run soak -- seeds` and `npm run soak -- system`. */
export const ALL_ROUNDS = process.env['ALL_ROUNDS'] === '1';

/** Costly loops usually run only a part of their rounds, by default a third. */
export function rounds(all: number, usual = Math.ceil(all / 3)): number {
  return ALL_ROUNDS ? all : usual;
}

/**
 * The rows of a table with one value of each list. Usual runs take only as many rows as the longest
 * list has values, and those rows have each value.
 */
export function combinations<const Lists extends readonly (readonly unknown[])[]>(
  ...lists: Lists
): readonly Row<Lists>[] {
  const length = Math.max(...lists.map((list) => list.length));
  const rows = ALL_ROUNDS
    ? lists.reduce<unknown[][]>(
        (starts, list) => starts.flatMap((start) => list.map((value) => [...start, value])),
        [[]],
      )
    : Array.from({ length }, (_, at) => lists.map((list) => list[at % list.length]));
  return rows as Row<Lists>[];
}

type Row<Lists extends readonly (readonly unknown[])[]> = {
  [At in keyof Lists]: Lists[At][number];
};

/** The rows of a table. Usual runs take only those that `isUsual` accepts. */
export function sample<T>(all: readonly T[], isUsual: (row: T) => boolean): readonly T[] {
  const usual = all.filter((row) => isUsual(row));
  if (usual.length === 0) throw new Error('the sample has no row of its table');
  return ALL_ROUNDS ? all : usual;
}

/** Like `rounds`, for a list of seeds. */
export function firstSeeds(all: readonly number[]): readonly number[] {
  return all.slice(0, rounds(all.length));
}
