/**
 * Random tests are small, so with the real constants they would never reach the code for large files
 * and long histories. They draw small values for those constants from their seed instead, as the
 * simulation of FoundationDB does.
 */
import { hash } from 'node:crypto';
import { setThresholds } from './assignable.mjs';
import { SEED } from './seed.js';
import { DERIVED, THRESHOLDS } from './thresholdTable.mjs';

/** Some bugs need one large path beside the usual paths of the other thresholds. */
const SMALL_SHARE = 0.75;

/** `THRESHOLDS=repo/fold` lets only the matching ones be small, to find which of them a failure needs. */
const CHOSEN = new RegExp(process.env['THRESHOLDS'] ?? '');

/** A number in `[0, 1)`. It depends on nothing else, so a new row doesn't change the other values. */
function chanceOf(...what: readonly unknown[]): number {
  return hash('sha256', what.join(' '), 'buffer').readUInt32BE() / 2 ** 32;
}

/** The small values by `FILE NAME`. Every fourth seed keeps all real values. */
export function drawThresholds(seed: number): ReadonlyMap<string, number> {
  const values = new Map<string, number>();
  if (seed % 4 === 3) return values;
  for (const [file, ranges] of Object.entries(THRESHOLDS)) {
    for (const [name, range] of Object.entries(ranges)) {
      const key = `${file} ${name}`;
      if (range === DERIVED || !CHOSEN.test(key) || chanceOf(seed, key, 'is small') >= SMALL_SHARE)
        continue;
      // On a logarithmic scale. The offset of one lets a range begin at zero.
      const [from, to] = [range[0] + 1, range[1] + 2];
      values.set(key, Math.floor(from * (to / from) ** chanceOf(seed, key)) - 1);
    }
  }
  return values;
}

/** Runs `run` with the thresholds of this seed, and adds them to the message of a failure. */
export async function withThresholds<T>(seed: number, run: () => T | Promise<T>): Promise<T> {
  const values = drawThresholds(seed);
  setThresholds(values);
  try {
    return await run();
  } catch (cause) {
    if (values.size === 0) throw cause;
    const message = cause instanceof Error ? cause.message : String(cause);
    const drawn = [...values].map(([key, value]) => `${key}=${value}`).join(', ');
    throw new Error(`${message}\nwith the thresholds of seed ${seed}: ${drawn}`, { cause });
  } finally {
    setThresholds(new Map());
  }
}

/** Gives each test of the calling `describe` thresholds of its own, from `SEED` and the test's title. */
export function varyThresholds(): void {
  beforeEach(function () {
    const test = this.currentTest!;
    const body = test.fn as Mocha.AsyncFunc;
    const seed = Math.floor(chanceOf(SEED, test.title) * 1e6);
    test.fn = function (this: Mocha.Context) {
      return withThresholds(seed, () => body.call(this));
    };
  });
}
