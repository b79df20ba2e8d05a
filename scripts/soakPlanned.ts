/**
 * `npm run soak:planned -- SET` runs a set of `soakPlan.ts`. It prints each soak's output when that
 * soak ends, and finally one line for each. With `--list`, it only prints the set as JSON.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SOAK_PLAN, type PlannedSoak } from './soakPlan.js';

const ROOT = join(import.meta.dirname, '..');
/** A short form that hangs must not hold up the rest of its set. */
const SHORT_MS_MAX = 30 * 60_000;
/** A patient one may get only a fraction of a core. */
const PATIENT_SHORT_MS_MAX = 4 * SHORT_MS_MAX;

interface SoakResult {
  readonly soak: string;
  readonly hasPassed: boolean;
  readonly seconds: number;
}

async function run({ soak, short, n, seed = 1, isPatient }: PlannedSoak): Promise<SoakResult> {
  console.log(`${soak}: started`);
  const startedMs = performance.now();
  const args = [
    ...['scripts/soak.ts', soak, `--seed=${seed}`],
    ...(short === true ? ['--short'] : []),
    ...(n === undefined ? [] : [`--n=${n}`]),
  ];
  const child = spawn(process.execPath, [...process.execArgv, ...args], {
    cwd: ROOT,
    // Without keys, wn asks the AWS command line, which would try a cloud's metadata address.
    env: { ...process.env, AWS_EC2_METADATA_DISABLED: 'true' },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: short !== true ? undefined : isPatient === true ? PATIENT_SHORT_MS_MAX : SHORT_MS_MAX,
  });
  if (isPatient === true) setPriority(child.pid!, constants.priority.PRIORITY_LOW);
  const output: Buffer[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => output.push(chunk));
  await once(child, 'close');
  process.stdout.write(Buffer.concat(output));
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  return { soak, hasPassed: child.exitCode === 0, seconds };
}

/**
 * Soaks in real time have limits on time, so they run one after the other. The patient ones run beside
 * them at the lowest priority, and at the end two at a time.
 */
async function runAll(soaks: readonly PlannedSoak[]): Promise<SoakResult[]> {
  const patient = soaks.filter(({ isPatient }) => isPatient === true);
  const inRealTime = soaks.filter(({ isPatient }) => isPatient !== true);
  const results: SoakResult[] = [];
  const drain = async (queue: PlannedSoak[]): Promise<void> => {
    for (let next = queue.shift(); next !== undefined; next = queue.shift())
      results.push(await run(next));
  };
  await Promise.all([drain(patient), drain(inRealTime).then(() => drain(patient))]);
  return results;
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
  const results = await runAll(soaks);
  for (const { soak, hasPassed, seconds } of results)
    console.log(`${hasPassed ? 'passed' : 'FAILED'} ${`${seconds}`.padStart(5)} s  ${soak}`);
  process.exitCode = results.every(({ hasPassed }) => hasPassed) ? 0 : 1;
}
