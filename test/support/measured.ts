/**
 * Limits on elapsed time and on memory. Both depend on what else the machine is doing, so only
 * `npm run soak -- measured` checks them. It runs the tests that import this file, one at a time.
 */
import assert from 'node:assert/strict';

export function assertMeasured(isWithinLimit: boolean, figures: string): void {
  if (process.env['MEASURED'] === '1') assert.ok(isWithinLimit, figures);
}
