/**
 * Builds `dist`: the bundle of the program, its V8 code cache (`bin/load.js`), the library, the page
 * of `wn board`, the addons, the licences, the standalone file, and oclif's manifest. Nothing in
 * `dist` loads a package from `node_modules`, because Node's search for a package would go through
 * each folder above `dist`.
 */
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename, dirname, join, sep } from 'node:path';

import { build, type BuildOptions, type Metafile, type Plugin } from 'esbuild';
import { API } from 'typescript/async';

import { copyAddons } from './addons.js';
import { describePackages } from './bundledPackages.js';
import {
  BESIDE_LIBRARY,
  fileBesideLibrary,
  LIBRARY_PLUGINS,
  PACKAGE_PLUGINS,
} from './bundlePlugins.js';
import { OUTPUT_OPTIONS, plainConstantIn, toLazyModule } from './lazyModule.js';
import { bundlePage } from './page.js';
import { writeStandalone } from './standalone.js';
import { writeTable } from './table.js';
import { writeProgram, type Module } from './writeProgram.js';

const ROOT = join(import.meta.dirname, '..');
const DIST = join(ROOT, 'dist');

interface Program {
  readonly describeAll: () => Promise<readonly unknown[]>;
  readonly toManifest: (version: string, commands: readonly unknown[]) => object;
}

const { Bundle } = createRequire(import.meta.url)('../bin/load.js') as {
  readonly Bundle: new (file: string) => { load(index: number): Program; close(): void };
};

const BUNDLE_OPTIONS = {
  ...OUTPUT_OPTIONS,
  absWorkingDir: ROOT,
  bundle: true,
  metafile: true,
  platform: 'node',
  format: 'cjs',
  // Some packages only have ES modules, even for `require`.
  conditions: ['import'],
  // Its default entry hides its `require` calls from esbuild.
  alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' },
  // Turns `import()` of external packages into `require`, because vm.Script has no module loader.
  supported: { 'dynamic-import': false },
  define: { 'import.meta.dirname': '__dirname', 'import.meta.url': '__filename' },
  logLevel: 'warning',
  logOverride: { 'direct-eval': 'silent' },
} satisfies BuildOptions;

/** `@oclif/core` for `@oclif/core/args`. */
function packageOf(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}

function fileOf(importer: string, specifier: string): string {
  return join(dirname(importer), specifier.replace(/\.js$/, '.ts'));
}

const sources = new Map<string, string>();

function sourceOf(file: string): string {
  if (!sources.has(file)) sources.set(file, readFileSync(join(ROOT, file), 'utf8'));
  return sources.get(file)!;
}

/** In the text, `$link0` stands for the module that the first specifier names, and so on. */
async function compileUnlinked(
  file: string,
): Promise<{ file: string; text: string; specifiers: readonly string[] }> {
  const specifiers: string[] = [];
  const link = (specifier: string): string => `$link${specifiers.push(specifier) - 1}`;
  const findConstant = (specifier: string, name: string): string | undefined =>
    specifier.startsWith('.')
      ? plainConstantIn(sourceOf(fileOf(file, specifier)), name)
      : undefined;
  return { file, text: await toLazyModule(sourceOf(file), file, link, findConstant), specifiers };
}

/** One module for each source file that the entry reaches, and for each package. The entry is first. */
async function compileProgram(): Promise<{ modules: readonly Module[]; metafile: Metafile }> {
  /** Paths of source files and names of packages, each with its index in the bundle. */
  const indexes = new Map<string, number>();
  const specifiersByPackage = new Map<string, Set<string>>();
  const indexOf = (name: string): number => {
    if (!indexes.has(name)) indexes.set(name, indexes.size);
    return indexes.get(name)!;
  };
  const link = (importer: string, specifier: string): string => {
    if (specifier.startsWith('.')) return `$load(${indexOf(fileOf(importer, specifier))})`;
    const name = packageOf(specifier);
    if (isBuiltin(specifier)) return `$load("${specifier}")`;
    specifiersByPackage.set(
      name,
      (specifiersByPackage.get(name) ?? new Set<string>()).add(specifier),
    );
    return `$load(${indexOf(name)})["${specifier}"]()`;
  };
  indexOf(join('src', 'main', 'bundle.ts'));
  const code = new Map<string, string>();
  // Each round compiles the files that the round before has linked to. They are linked in a fixed
  // order afterwards, so that every build numbers the modules alike.
  for (let done = 0; done < indexes.size;) {
    const files = [...indexes.keys()].slice(done).filter((name) => !specifiersByPackage.has(name));
    done = indexes.size;
    for (const { file, text, specifiers } of await Promise.all(files.map(compileUnlinked))) {
      const links = specifiers.map((specifier) => link(file, specifier));
      code.set(
        file,
        text.replace(/\$link(\d+)/g, (_name, at: string) => links[Number(at)]!),
      );
    }
  }
  const { packages, metafile } = await bundlePackages(specifiersByPackage);
  for (const [name, text] of packages) code.set(name, text);
  const modules = [...indexes.keys()].map((name) => ({
    name: name.replaceAll(sep, '/'),
    code: code.get(name)!,
  }));
  return { modules, metafile };
}

/**
 * Returns the code of each package. It exports a function for each specifier, so that the entries
 * of one package share its classes.
 */
async function bundlePackages(
  specifiersByPackage: ReadonlyMap<string, ReadonlySet<string>>,
): Promise<{ packages: ReadonlyMap<string, string>; metafile: Metafile }> {
  const entries: Plugin = {
    name: 'entries',
    setup(builder) {
      builder.onResolve({ filter: /^entry:/ }, ({ path }) => ({
        path: path.slice('entry:'.length),
        namespace: 'entry',
      }));
      builder.onLoad({ filter: /./, namespace: 'entry' }, ({ path }) => ({
        contents: [...specifiersByPackage.get(path)!]
          .map((specifier) => `exports['${specifier}'] = () => require('${specifier}');`)
          .join('\n'),
        resolveDir: ROOT,
      }));
    },
  };
  const names = [...specifiersByPackage.keys()];
  const { outputFiles, metafile } = await build({
    ...BUNDLE_OPTIONS,
    entryPoints: names.map((name, index) => ({ in: `entry:${name}`, out: String(index) })),
    outdir: DIST,
    write: false,
    plugins: [entries, ...PACKAGE_PLUGINS],
  });
  const packages = new Map(
    outputFiles.map(({ path, text }) => [names[parseInt(basename(path))]!, text]),
  );
  return { packages, metafile };
}

/**
 * The library is an ordinary module, which any program can import (docs/reference/library.md). Its types are those
 * of one source file.
 */
async function bundleLibrary(outdir: string): Promise<Metafile> {
  const folder = join(ROOT, 'src/library');
  const { metafile } = await build({
    ...BUNDLE_OPTIONS,
    entryPoints: [join(folder, 'openWorkspace.ts')],
    outfile: join(outdir, 'library.cjs'),
    plugins: [...LIBRARY_PLUGINS],
  });
  await using compiler = new API();
  const { outputText } = await compiler.transpileDeclarationFromFile(join(folder, 'api.ts'));
  const types = `${outputText}export declare const openWorkspace: OpenWorkspace;\n`;
  writeFileSync(join(outdir, 'library.d.cts'), types);
  return metafile;
}

/** Each command loads it. So it gets only the functions that it calls, without their modules' imports. */
async function bundleClient(outdir: string): Promise<void> {
  const onlyUsedCode: Plugin = {
    name: 'only-used-code',
    setup(builder) {
      builder.onResolve({ filter: /./ }, ({ path, importer, kind }) => {
        if (kind === 'entry-point') return undefined;
        const found = path.startsWith('.') ? { path: fileOf(importer, path) } : { external: true };
        return { path, ...found, sideEffects: false };
      });
    },
  };
  await build({
    ...BUNDLE_OPTIONS,
    entryPoints: ['src/client/client.ts'],
    outfile: join(outdir, 'client.cjs'),
    plugins: [onlyUsedCode],
  });
}

/** The library takes these packages as the program has bundled them. */
function writeBesideLibrary(outdir: string, modules: readonly Module[]): void {
  for (const { name, code } of modules.filter(({ name }) => BESIDE_LIBRARY.includes(name))) {
    const text = `${code}\nmodule.exports = exports['${name}']();\n`;
    writeFileSync(join(outdir, fileBesideLibrary(name)), text);
  }
}

async function writeManifest(outdir: string): Promise<void> {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    version: string;
  };
  const bundle = new Bundle(join(outdir, 'wn.cjs'));
  const { describeAll, toManifest } = bundle.load(0);
  const manifest = toManifest(version, await describeAll());
  bundle.close();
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
copyAddons(ROOT, built);
copyFileSync(join(ROOT, 'node_modules/quickjs-wasi/quickjs.wasm'), join(built, 'quickjs.wasm'));
const [program, library, page, ownFiles] = await Promise.all([
  compileProgram(),
  bundleLibrary(built),
  bundlePage(join(built, 'board')),
  build({
    ...BUNDLE_OPTIONS,
    entryPoints: {
      cutthread: 'src/node/cutThread.ts',
      lookthread: 'src/node/workDir/lookThread.ts',
      privatefolder: 'src/standalone/privateFolder.ts',
    },
    outdir: built,
    outExtension: { '.js': '.cjs' },
  }),
  bundleClient(built),
]);
const metafiles = [program.metafile, library, page, ownFiles.metafile];
describePackages(ROOT, metafiles, built);
writeBesideLibrary(built, program.modules);
await writeProgram(built, program.modules, async () => {
  await writeManifest(built);
  await writeStandalone(ROOT, built);
});
replaceDist(built);
const kib = Math.round(statSync(join(DIST, 'wn.cjs')).size / 1024);
console.log(`built dist/wn.cjs (${kib} KiB) in ${Math.round(performance.now() - startedMs)} ms`);
