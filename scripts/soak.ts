/**
 * Long runs of tests that CI only runs briefly: `npm run soak -- converge --n 10000 --seed 1`. For a
 * failed run, it prints the seed that repeats it, and continues with the next one. `--short` runs the
 * soak's short form. The folder `soaks` lists the soaks, and `soakPlan.ts` says what starts them.
 */
import { parseArgs } from 'node:util';
import { withThresholds } from '../test/support/thresholds.js';
import { allSoaks } from './soaks/all.js';
import type { Soak } from './soaks/soak.js';

/** Stops after this many failures. */
const FAILURES_MAX = 20;
const PROGRESS_EVERY_MS = 10_000;

// Turns on the limits of `test/support/measured.ts`, here and in the tests that this script starts.
process.env['MEASURED'] = '1';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    n: { type: 'string' },
    seed: { type: 'string', default: '1' },
    steps: { type: 'string', default: '40' },
    short: { type: 'boolean', default: false },
  },
});

const soaks = allSoaks(values.short);
const [name = ''] = positionals;
const chosen = soaks.get(name);
const n = Number(values.n ?? chosen?.n);
const first = Number(values.seed);
const steps = Number(values.steps);
if (chosen === undefined || ![n, first, steps].every(Number.isSafeInteger)) {
  console.error(
    'npm run soak -- NAME [--short] [--n RUNS] [--seed FIRST] [--steps STEPS], where NAME is',
  );
  for (const [each, soak] of soaks)
    console.error(`  ${each.padEnd(11)} ${soak.what} (--n ${soak.n})`);
  process.exitCode = 2;
} else {
  process.exitCode = await soak(chosen);
}

async function soak({ what, run, end, variesThresholds }: Soak): Promise<number> {
  console.log(`${name}: ${n} ${what}, from seed ${first}`);
  const startedMs = performance.now();
  const failed: number[] = [];
  let toldMs = startedMs;
  let figures: unknown;
  for (let seed = first; seed < first + n && failed.length < FAILURES_MAX; seed++) {
    const once = (): Promise<unknown> => run(seed, steps);
    try {
      figures = await (variesThresholds === true ? withThresholds(seed, once) : once());
    } catch (error) {
      failed.push(seed);
      console.log(`FAILED seed ${seed}: ${error instanceof Error ? error.message : String(error)}`);
    }
    if (performance.now() - toldMs < PROGRESS_EVERY_MS) continue;
    toldMs = performance.now();
    const sofar = typeof figures === 'string' ? `: ${figures}` : '';
    console.log(`${seed - first + 1} of ${n}, ${failed.length} failed${sofar}`);
  }
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0);
  await end?.();
  const result = failed.length === 0 ? 'no failure' : `failed: seeds ${failed.join(', ')}`;
  console.log(`${name}: ${n} from seed ${first} in ${seconds} s: ${result}`);
  if (typeof figures === 'string') console.log(figures);
  return failed.length === 0 ? 0 : 1;
}
