/**
 * Builds `dist`: a bundle of all commands, smaller ones for usual commands (`bin/load.js`), their V8
 * code caches, the library, the page of `wn board`, and oclif's manifest.
 *
 * The bundles are CommonJS, because Node 20 supports code caches only through `vm.Script`.
 */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { build, type Plugin } from 'esbuild';
import ts from 'typescript';

import { escapeText, only, PLUGINS, requireOnUse } from './bundlePlugins.js';
import { bundlePage } from './page.js';
import { writeTable } from './table.js';

const ROOT = join(import.meta.dirname, '..');
const DIST = join(ROOT, 'dist');
/** Packages that are loaded from `node_modules` on first use. */
const EXTERNAL = [
  'bonjour-service',
  'diamond-types-node',
  'isomorphic-git',
  'jsonc-parser',
  'prom-client',
  'ssh2',
  'ws',
  // Parts of oclif for plugins, prompts, templates and its own help, which we never use.
  '@oclif/core/config',
  '@oclif/core/help',
  '@oclif/core/performance',
  '@oclif/core/ux',
  'ansi-escapes',
  'ansis',
  'clean-stack',
  'cli-spinners',
  'debug',
  'ejs',
  'indent-string',
  'lilconfig',
  'minimatch',
  'string-width',
  'supports-color',
  'tinyglobby',
  'typescript',
  'widest-line',
  'wrap-ansi',
  'wsl-utils',
];

/**
 * The commands that are run for the code cache of each bundle, in this order in one repository.
 */
const WARM_UP = {
  wn: [
    'init --name warm-up --no-recovery-key',
    'commit',
    'clone . ../copy',
    'remote add copy ../copy',
  ],
  status: ['status', 'status --json'],
  edit: ['set a.md status=done', 'commit -m second'],
  view: ['log', 'show a.md', 'list status=done', 'diff'],
  exchange: ['sync'],
};

interface Program {
  readonly describeAll: () => Promise<readonly unknown[]>;
  readonly toManifest: (version: string, commands: readonly unknown[]) => object;
}

const { BUNDLES, compile, evaluate } = createRequire(import.meta.url)('../bin/load.js') as {
  readonly BUNDLES: Readonly<Record<string, readonly string[]>>;
  readonly compile: (bundle: string) => { readonly script: object };
  readonly evaluate: (bundle: string, script: object) => Program;
};

/**
 * Compiles our sources to CommonJS modules that load each other on first use. esbuild alone would
 * evaluate every imported module at startup.
 */
function compileSources(outdir: string): void {
  const files = ts.sys.readDirectory(join(ROOT, 'src'), ['.ts'], ['board/page']);
  const program = ts.createProgram(files, {
    target: ts.ScriptTarget.ES2022,
    module: ts.ModuleKind.CommonJS,
    isolatedModules: true,
    noCheck: true,
    noResolve: true,
    noLib: true,
    types: [],
    removeComments: true,
    rootDir: join(ROOT, 'src'),
    outDir: outdir,
  });
  program.emit(undefined, (file, text) => ts.sys.writeFile(file, requireOnUse(escapeText(text))));
  // Otherwise esbuild would take them for ES modules, like their sources.
  writeFileSync(join(outdir, 'package.json'), '{ "type": "commonjs" }');
}

async function bundle(
  outdir: string,
  name: string,
  entry: string,
  plugins: readonly Plugin[] = [],
): Promise<void> {
  await build({
    absWorkingDir: ROOT,
    entryPoints: { [name]: entry },
    outdir,
    outExtension: { '.js': '.cjs' },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'node20.19',
    // Minified, because each start reads the file. Names stay for stack traces, except for the
    // command that prompts and editors run all the time.
    minifyWhitespace: true,
    minifySyntax: true,
    minifyIdentifiers: name === 'status',
    lineLimit: 160,
    legalComments: 'none',
    external: EXTERNAL,
    // Some packages only have ES modules, even for `require`.
    conditions: ['import'],
    // Turns `import()` of external packages into `require`, because vm.Script has no module loader.
    supported: { 'dynamic-import': false },
    define: { 'import.meta.dirname': '__dirname', 'import.meta.url': '__filename' },
    plugins: [...plugins, ...PLUGINS],
    logLevel: 'warning',
    logOverride: { 'direct-eval': 'silent' },
  });
}

/**
 * Wraps the program for `bin/load.js`, which reads it as Latin-1 to halve the memory. So it must be
 * ASCII, which `escapeText` and esbuild ensure.
 */
function wrap(file: string): void {
  // esbuild names each module's function after its file. Objects that all have the same shape are
  // created faster, which saves 4 % of `wn status`.
  const named = /__commonJS\(\{"[^"]+"\(/g;
  const source = readFileSync(file, 'latin1').replaceAll(named, '__commonJS({load(');
  const foreign = /.{0,40}[^\0-\x7f]+.{0,40}/.exec(source);
  if (foreign !== null) throw new Error(`${file}: not ASCII: ${foreign[0]}`);
  // The function wrapper that `require` would add. Adding it at each start would cost a copy.
  const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`;
  writeFileSync(file, wrapped, 'latin1');
}

async function bundleProgram(outdir: string): Promise<void> {
  const modules = join(outdir, 'modules');
  compileSources(modules);
  const wrapped = async (name: string, plugins: readonly Plugin[]) => {
    await bundle(outdir, name, join(modules, 'main/bundle.js'), plugins);
    wrap(join(outdir, `${name}.cjs`));
  };
  const smaller = Object.entries(BUNDLES).map(([name, ids]) => wrapped(name, [only(ids)]));
  await Promise.all([wrapped('wn', []), ...smaller]);
  rmSync(modules, { recursive: true });
}

/**
 * The library is an ordinary module, which any program can import (docs/reference/library.md). Its types are those
 * of one source file.
 */
async function bundleLibrary(outdir: string): Promise<void> {
  const folder = join(ROOT, 'src/library');
  await bundle(outdir, 'library', join(folder, 'openWorkspace.ts'));
  const { outputText } = ts.transpileDeclaration(readFileSync(join(folder, 'api.ts'), 'utf8'), {});
  const types = `${outputText}export declare const openWorkspace: OpenWorkspace;\n`;
  writeFileSync(join(outdir, 'library.d.cts'), types);
}

/**
 * Writes the code caches. Each process edits a file and runs its commands, since a cache holds the
 * functions that were called in its process.
 */
function writeCaches(outdir: string): void {
  const folder = mkdtempSync(join(tmpdir(), 'wn-build-'));
  const cwd = join(folder, 'repository');
  mkdirSync(cwd);
  const env = { ...process.env, WN_HOME: join(folder, 'home') };
  for (const [name, commands] of Object.entries(WARM_UP)) {
    appendFileSync(join(cwd, 'a.md'), 'text\n');
    const script = join(ROOT, 'scripts/warm-up.cjs');
    execFileSync(process.execPath, [script, outdir, name, ...commands], {
      cwd,
      env,
      stdio: 'ignore',
    });
  }
  rmSync(folder, { recursive: true });
}

async function writeManifest(outdir: string): Promise<void> {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    version: string;
  };
  const bundle = join(outdir, 'wn.cjs');
  const { describeAll, toManifest } = evaluate(bundle, compile(bundle).script);
  const manifest = toManifest(version, await describeAll());
  const file = join(ROOT, 'oclif.manifest.json');
  writeFileSync(`${file}.new`, `${JSON.stringify(manifest, null, 2)}\n`);
  renameSync(`${file}.new`, file);
}

/**
 * Replaces `dist` by renaming, so that a program that starts meanwhile never finds a mixture of old
 * and new files.
 */
function replaceDist(built: string): void {
  const old = `${built}.old`;
  chmodSync(built, 0o755);
  if (existsSync(DIST)) renameSync(DIST, old);
  renameSync(built, DIST);
  rmSync(old, { recursive: true, force: true });
}

const startedMs = performance.now();
const built = mkdtempSync(join(ROOT, 'node_modules/.wn-build-'));
writeTable();
await Promise.all([
  bundleLibrary(built),
  bundlePage(join(built, 'board')),
  bundle(built, 'lookthread', 'src/node/workDir/lookThread.ts'),
  bundleProgram(built),
]);
await writeManifest(built);
writeCaches(built);
replaceDist(built);
const kib = Math.round(statSync(join(DIST, 'wn.cjs')).size / 1024);
console.log(`built dist/wn.cjs (${kib} KiB) in ${Math.round(performance.now() - startedMs)} ms`);
