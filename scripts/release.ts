/**
 * `npm run release [-- --key FILE]` checks this checkout, makes the version's tag, and writes the
 * downloads into `release/`. It publishes nothing. `docs/design/releasing.md` has the steps around it.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildImage } from './release/image.js';
import { copyPackage, writeDownloads } from './release/packages.js';
import { checkNode, versionOf, whyNotReady } from './release/ready.js';
import { commitPackage, makeTag } from './release/tag.js';

const ROOT = join(import.meta.dirname, '..');
const OUT = join(ROOT, 'release');
const version = versionOf(ROOT);

function step(title: string): void {
  console.log(`\n== ${title} (${process.uptime().toFixed(0)} s)`);
}

function run(program: string, ...args: readonly string[]): void {
  if (spawnSync(program, args, { cwd: ROOT, stdio: 'inherit' }).status !== 0)
    throw new Error(`this command has failed: ${program} ${args.join(' ')}`);
}

/** The quick steps come first, so that a wrong key doesn't show only after the soaks. */
function release(work: string): void {
  const { values } = parseArgs({ options: { key: { type: 'string' } } });
  // npm runs a script in the root, and INIT_CWD is where the user typed.
  const key = values.key && resolve(process.env['INIT_CWD'] ?? '.', values.key);
  // Files of an earlier run must not pass for the result of this one.
  rmSync(OUT, { recursive: true, force: true });
  step(`version ${version} and its changelog`);
  const reasons = [...checkNode(process.versions.node), ...whyNotReady(ROOT)];
  if (reasons.length > 0) throw new Error(reasons.join('\n'));
  // Distributions link Node.js with their own libraries, which gives it another engine.
  if (process.config.variables.node_shared_openssl)
    console.warn(
      "This Node.js isn't nodejs.org's build, so its code cache won't fit CI runners. To publish a release, press Ctrl-C, and use that build.",
    );
  run('npm', 'run', '-s', 'gen:check');

  step('package and downloads');
  const [folder, downloads] = [join(work, 'package'), join(work, 'downloads')];
  copyPackage(ROOT, folder);
  const commit = commitPackage(ROOT, folder, version);
  const sums = writeDownloads(folder, downloads, key);

  step('repositories of all releases');
  run('npm', 'test', '-s', '--', 'test/abi/abi.test.ts');

  step('installations');
  run('env', 'ALL_ROUNDS=1', 'bash', '.ci/install');

  step('soaks');
  run('npm', 'run', '-s', 'soak:planned', '--', 'release');

  step('image');
  console.log(buildImage(ROOT, `wn:${version}`));

  step('tag');
  cpSync(downloads, OUT, { recursive: true });
  console.log(`${sums}${makeTag(ROOT, commit, version, key)}`);
  const signed = key === undefined ? 'unsigned, for lack of --key' : 'with signed checksums';
  console.log(`release/ has version ${version}, ${signed}. Nothing was published.`);
}

const work = mkdtempSync(join(tmpdir(), 'wn-release-'));
try {
  release(work);
} catch (error) {
  rmSync(OUT, { recursive: true, force: true });
  console.error(`${(error as Error).message}\nNo release was made. Try again: npm run release`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
