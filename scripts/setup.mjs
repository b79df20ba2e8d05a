/**
 * Prepares a fresh clone. Installs packages if `node_modules` differs from the lock file, and
 * builds if a source is newer than the build. This script is plain JavaScript, because it needs to
 * run with only Node and npm.
 *
 * npm runs it as `prepare`: after `npm ci`, and before packing (`npm pack`, `npm publish`,
 * installation from a folder or from Git).
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..');
const NODE_MIN = 26;

function checkNode() {
  if (Number.parseInt(process.versions.node) >= NODE_MIN) return;
  console.error(`wn needs Node ${NODE_MIN} or newer; this is ${process.versions.node}`);
  process.exit(1);
}

/** Checks that every required package of the lock file is installed in the right version. */
function isInstalled() {
  const installedFile = join(ROOT, 'node_modules/.package-lock.json');
  if (!existsSync(installedFile)) return false;
  const locked = readJson(join(ROOT, 'package-lock.json')).packages;
  const installed = readJson(installedFile).packages;
  return Object.entries(locked).every(
    ([path, { version, optional, devOptional }]) =>
      path === '' ||
      // Optional packages may be for another platform.
      ((optional || devOptional) && installed[path] === undefined) ||
      installed[path]?.version === version,
  );
}

function readJson(file) {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Checks that `dist` is complete, built for this Node version, and newer than all sources. */
function isBuilt() {
  const { CACHE_NAME } = createRequire(import.meta.url)('../bin/load.js');
  const built = ['wn.cjs', CACHE_NAME].map((name) => join(ROOT, 'dist', name));
  if (!built.every((file) => existsSync(file))) return false;
  const builtMs = statSync(built[0]).mtimeMs;
  const sources = ['src', 'scripts', 'bin'].flatMap((folder) => [
    folder,
    ...readdirSync(join(ROOT, folder), { recursive: true }).map((name) => join(folder, name)),
  ]);
  return [...sources, 'package.json', 'package-lock.json'].every(
    (path) => statSync(join(ROOT, path)).mtimeMs < builtMs,
  );
}

/** Runs a command. Standard output stays free for the output of `npm pack`. */
function run(title, command, args) {
  console.error(`> ${title}`);
  const { status } = spawnSync(command, args, {
    cwd: ROOT,
    stdio: ['inherit', 2, 2],
    // npm is a batch file on Windows. A shell would split the path of Node.js at its spaces.
    shell: process.platform === 'win32' && command === 'npm',
  });
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Overrides settings of a global installation, which npm passes to its scripts in the environment.
 */
const INSTALL = [
  'ci',
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
  '--no-global',
  '--no-dry-run',
  '--include=dev',
  '--include=optional',
];

/**
 * Refuses a global installation from Git without `--install-links`: npm would link the clone into the
 * global folder, build it, and then delete the clone.
 */
function refuseGlobalFromGit() {
  const { npm_config_global: isGlobal, _PACOTE_NO_PREPARE_: source } = process.env;
  const isCopied = process.env.npm_config_install_links === 'true';
  if (isGlobal !== 'true' || isCopied || source === undefined) return;
  console.error(`npm can't build and install from Git with -g alone. Install a release's tag, or type:
  npm install -g --allow-git=all --install-links ${source.split('\n').at(-1)}`);
  process.exit(1);
}

export function setUp() {
  checkNode();
  refuseGlobalFromGit();
  if (isBuilt()) return;
  if (!isInstalled()) run('npm ci', 'npm', INSTALL);
  const loader = import.meta.resolve('./typescript.mjs');
  run('build', process.execPath, ['--import', loader, join(ROOT, 'scripts/build.ts')]);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) setUp();
