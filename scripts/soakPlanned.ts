/**
 * `npm run soak:planned -- SET` runs a set of `soakPlan.ts`, two soaks at a time, and prints each
 * one's output when it ends. With `--list`, it only prints the set as JSON.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SOAK_PLAN, type PlannedSoak } from './soakPlan.js';

const ROOT = join(import.meta.dirname, '..');
const AT_ONCE = 2;

/** Returns whether the soak has passed. */
async function run({ soak, n, seed = 1 }: PlannedSoak): Promise<boolean> {
  console.log(`${soak}: started`);
  const args = [
    'scripts/soak.ts',
    soak,
    `--seed=${seed}`,
    ...(n === undefined ? [] : [`--n=${n}`]),
  ];
  // The loader of the tests, under which the product's code runs faster than under tsx.
  const child = spawn(process.execPath, ['--import', './test/support/typescript.mjs', ...args], {
    cwd: ROOT,
    // Without keys, wn asks the AWS command line, which would try a cloud's metadata address.
    env: { ...process.env, AWS_EC2_METADATA_DISABLED: 'true' },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => output.push(chunk));
  await once(child, 'close');
  process.stdout.write(Buffer.concat(output));
  return child.exitCode === 0;
}

/** Returns the names of the soaks that have failed. */
async function runAll(soaks: readonly PlannedSoak[]): Promise<string[]> {
  const waiting = [...soaks];
  const failed: string[] = [];
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift())
      if (!(await run(next))) failed.push(next.soak);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return failed;
}

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { list: { type: 'boolean' } },
});
const soaks = new Map(Object.entries(SOAK_PLAN)).get(positionals[0] ?? '');
if (soaks === undefined) {
  console.error(`npm run soak:planned -- ${Object.keys(SOAK_PLAN).join('|')} [--list]`);
  process.exitCode = 2;
} else if (values.list === true) {
  console.log(JSON.stringify(soaks));
} else {
  const failed = await runAll(soaks);
  if (failed.length > 0) console.log(`failed soaks: ${failed.join(', ')}`);
  process.exitCode = failed.length === 0 ? 0 : 1;
}
