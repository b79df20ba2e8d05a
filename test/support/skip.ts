/**
 * Skips tests with a reason in the report, so that a skipped test can't be mistaken for a forgotten
 * one.
 */
import { spawnSync } from 'node:child_process';

/** The only reason for a skip that `scripts/test.mjs --no-skips` accepts. */
export const NO_REFERENCE_DATA = 'no reference data beside this checkout';

/** The reason why a test can't run `program`, or null if it can. `argument` makes it end at once. */
export function whyNo(program: string, argument: string, source: string): string | null {
  const { error } = spawnSync(program, [argument], { stdio: 'ignore' });
  return error === undefined ? null : `no ${program} here: install ${source}`;
}

/** Call as `skip(this, 'why')` in a test or a `before` hook. Doesn't return. */
export function skip(context: Mocha.Context, reason: string): never {
  const runnable = context.runnable() as Mocha.Hook | Mocha.Test;
  const tests: Mocha.Test[] = [];
  if (runnable.type === 'hook') runnable.parent?.eachTest((test) => void tests.push(test));
  else tests.push(runnable);
  for (const test of tests) test.title += ` (${reason})`;
  return context.skip();
}
