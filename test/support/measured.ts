/**
 * Limits on what a program uses. Elapsed time depends on what else the machine is doing, so only
 * `npm run soak -- measured` checks it. That runs the tests that import this file, one at a time.
 */
import assert from 'node:assert/strict';

/** A soak sets the variable only after this file has loaded. */
const isAlone = (): boolean => process.env['MEASURED'] === '1';

/** A test whose size only serves its limit on time can use a smaller one otherwise. */
export const IS_ALONE = isAlone();
/** On a busy machine, garbage waits longer for its collection. */
const BUSY_MEMORY_FACTOR = 1.5;

export function assertMeasured(isWithinLimit: boolean, figures: string): void {
  if (isAlone()) assert.ok(isWithinLimit, figures);
}

/** Always checks. Beside other tests, the limit is more generous. */
export function assertMemoryBelow(used: number, limit: number, figures = `${used}`): void {
  const allowed = isAlone() ? limit : limit * BUSY_MEMORY_FACTOR;
  assert.ok(used < allowed, `more memory than ${allowed}: ${figures}`);
}
