/**
 * `npm run release` checks this checkout, and writes the files of a release into `release/`. It
 * publishes nothing, and makes no commit or tag. `docs/design/releasing.md` has the steps around it.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildImage } from './release/image.js';
import { writePackages } from './release/packages.js';
import { versionOf, whyNotReady } from './release/ready.js';

const ROOT = join(import.meta.dirname, '..');
const OUT = join(ROOT, 'release');
const version = versionOf(ROOT);
const recording = `test/abi/${version}`;

function step(title: string): void {
  console.log(`\n== ${title} (${process.uptime().toFixed(0)} s)`);
}

function run(program: string, ...args: readonly string[]): void {
  if (spawnSync(program, args, { cwd: ROOT, stdio: 'inherit' }).status !== 0)
    throw new Error(`this command has failed: ${program} ${args.join(' ')}`);
}

function record(): void {
  if (existsSync(join(ROOT, recording))) return console.log(`${recording} exists, and stays`);
  try {
    run('npx', '--no', 'tsx', 'test/abi/record.ts', recording);
  } catch (error) {
    // The next run would take half a recording for a whole one.
    rmSync(join(ROOT, recording), { recursive: true, force: true });
    throw error;
  }
}

function release(): void {
  // Files of an earlier run must not pass for the result of this one.
  rmSync(OUT, { recursive: true, force: true });
  step(`version ${version} and its changelog`);
  const reasons = whyNotReady(ROOT);
  if (reasons.length > 0) throw new Error(reasons.join('\n'));
  run('npm', 'run', '-s', 'gen:check');

  step('soaks');
  run('npm', 'run', '-s', 'soak:planned', '--', 'release');

  step(`a repository for ${recording}`);
  record();
  run('npm', 'test', '-s', '--', 'test/abi/abi.test.ts');

  step('image');
  const image = buildImage(ROOT, `wn:${version}`);

  step('package and standalone file');
  console.log(writePackages(ROOT, OUT));
  console.log(`${image}\nrelease/ has version ${version}. Nothing was published.`);
  console.log(`Next: commit ${recording}, and run: git tag ${version}`);
}

try {
  release();
} catch (error) {
  rmSync(OUT, { recursive: true, force: true });
  console.error(`${(error as Error).message}\nNo release was written. Try again: npm run release`);
  process.exitCode = 1;
}
