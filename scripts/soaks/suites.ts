/** Soaks that run the tests in another way, or those of the last release. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lastRelease, lastReleaseBriefly } from '../../test/system/soak/release/run.js';
import { filesOf, longestFirst, TIERS } from '../tiers.mjs';
import type { Size, Soak } from './soak.js';

/** Runs `scripts/test.mjs` with more variables, and throws if a test fails. */
async function runTests(args: readonly string[], env: Record<string, string>): Promise<void> {
  const options = { env: { ...process.env, ...env }, stdio: 'inherit' } as const;
  const { status } = spawnSync(process.execPath, ['scripts/test.mjs', ...args], options);
  if (status !== 0) throw new Error('a test failed');
}

function measuredTests(): string[] {
  const search = ['grep', '-l', 'support/measured', '--', 'test/*.test.ts'];
  return execFileSync('git', search, { encoding: 'utf8' }).trimEnd().split('\n');
}

/** One of each `count` files that cost about the same, so that each seed takes about the same time. */
export function sampleOf(files: readonly string[], count: number, seed: number): string[] {
  const chosenOf = (group: number): number =>
    createHash('sha256').update(`${seed} ${group}`).digest().readUInt32BE() % count;
  return longestFirst(files).filter((_, at) => at % count === chosenOf(Math.floor(at / count)));
}

export function suiteSoaks(size: Size): Record<string, Soak> {
  /** The short form names a sample of the tier's files. Without names, the whole tier runs. */
  const sample = (tier: keyof typeof TIERS, seed: number): readonly string[] =>
    size([], sampleOf(filesOf(TIERS[tier].parts), 25, seed));
  return {
    seeds: {
      what: 'runs of the fast and the long tier, each with another seed for all property tests and simulations',
      n: size(3, 1),
      run: async (seed) => {
        const env = { SEED: `${seed}`, ALL_ROUNDS: '1', MEASURED: '' };
        await runTests(sample('fast', seed), env);
        await runTests(['--long', ...sample('long', seed)], env);
      },
    },
    system: {
      what: 'runs of the system tier with all rounds, scenarios and smoke tests',
      n: 1,
      run: (seed) =>
        runTests(['--system', ...sample('system', seed)], { ALL_ROUNDS: '1', MEASURED: '' }),
    },
    processes: {
      what: 'runs of the system tier in which every command is a process of the built wn',
      n: 1,
      // With another seed, since `system` has just run the files of this one.
      run: (seed) =>
        runTests(['--system', ...sample('system', seed + 1)], { PROCESSES: '1', MEASURED: '' }),
    },
    measured: {
      what: 'runs of the tests that have limits on time or memory, one file at a time',
      n: 1,
      run: (seed) => {
        const files = measuredTests();
        return runTests(['--jobs', '1', ...size(files, sampleOf(files, 6, seed))], {
          ALL_ROUNDS: '1',
        });
      },
    },
    release: {
      what: 'checks against the last release: scenarios, planted changes, library tests, shared workspaces',
      ...size(lastRelease, lastReleaseBriefly)(),
    },
  };
}
