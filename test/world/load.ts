/**
 * Loads the program together with a simulated world (`world.ts`), as one bundle.
 *
 * A run repeats only if nothing happens outside of the virtual clock's order. Node's thread pool and
 * its module loader finish whenever they like. In the bundle, `import()` needs no loader, and
 * `standIns` replaces the few calls that would use a thread or start a program.
 */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { withAssignableThresholds } from '../support/assignable.mjs';
import { THRESHOLDS } from '../support/thresholdTable.mjs';
import type { SimWorld, WorldOptions } from './world.js';

const ROOT = join(import.meta.dirname, '../..');
const SOURCE = join(ROOT, 'src') + sep;
const STAND_INS = join(ROOT, 'test/world/standIns');

/** Modules of Node or of `src`, and the files that take their place. */
const REPLACED: Readonly<Record<string, string>> = {
  'node:fs': 'fs.ts',
  'node:fs/promises': 'fsPromises.ts',
  'node:child_process': 'childProcess.ts',
  'node:os': 'os.ts',
  'core/model/crypto.js': 'crypto.ts',
  'node/deflate.js': 'deflate.ts',
  'node/disk/copyIdentity.js': 'copyIdentity.ts',
  'node/disk/probes.js': 'probes.ts',
  'node/index/keyValue.js': 'keyValue.ts',
  'node/system/current.js': 'system.ts',
  'node/threadedCutter.js': 'threadedCutter.ts',
  'jobs/node/engineProcess.js': 'engineProcess.ts',
};

/** Each import that matches costs a call from esbuild's process, and there are thousands. */
const MAY_BE_REPLACED = new RegExp(
  Object.keys(REPLACED)
    .map((name) => `${basename(name)}$`)
    .join('|'),
);

/** `require` can't load an ES module, nor a package that is installed inside another one. */
function needsBundling(specifier: string): boolean {
  if (isBuiltin(specifier)) return false;
  const [name = ''] = /^(@[^/]+\/)?[^/]+/.exec(specifier) ?? [];
  const manifest = join(ROOT, 'node_modules', name, 'package.json');
  return !existsSync(manifest) || JSON.parse(readFileSync(manifest, 'utf8')).type === 'module';
}

/** A bug to plant: `replacement` takes the place of `pattern` in a file of `src`. */
export interface PlantedFault {
  readonly file: string;
  readonly pattern: string | RegExp;
  readonly replacement: string;
}

export type WorldFactory = (options?: WorldOptions) => SimWorld;

const useStandIns: Plugin = {
  name: 'stand-ins',
  setup(builder) {
    builder.onResolve({ filter: MAY_BE_REPLACED }, (found) => {
      const { path, importer } = found;
      if (!importer.startsWith(SOURCE)) return null;
      const name = path.startsWith('.') ? relative(SOURCE, resolve(dirname(importer), path)) : path;
      const standIn = REPLACED[name.replaceAll(sep, '/')];
      return standIn === undefined ? null : { path: join(STAND_INS, standIn) };
    });
    builder.onResolve({ filter: /^[@a-z]/ }, ({ path, kind }) =>
      kind === 'entry-point' || needsBundling(path) ? null : { path, external: true },
    );
  },
};

interface ChangedSource {
  readonly path: string;
  readonly contents: string;
}

/** In the variable `PLANTED`, as JSON, the result changes that file for a whole run of mocha. */
export function sourceWithFault({ file, pattern, replacement }: PlantedFault): ChangedSource {
  const path = join(SOURCE, file);
  const original = readFileSync(path, 'utf8');
  const contents = original.replace(pattern, replacement);
  if (contents === original) throw new Error(`src/${file} no longer has ${String(pattern)}`);
  return { path, contents };
}

/** Loads the files of `src` with their planted fault, and with assignable thresholds. */
function changeSources(fault?: PlantedFault): Plugin {
  const planted = fault
    ? sourceWithFault(fault)
    : (JSON.parse(process.env['PLANTED'] ?? 'null') as ChangedSource | null);
  const files = [...Object.keys(THRESHOLDS), ...(planted ? [planted.path] : [])];
  const filter = new RegExp(files.map((file) => `${basename(file)}$`).join('|'));
  return {
    name: 'changed sources',
    setup: (builder) =>
      builder.onLoad({ filter }, ({ path }) => {
        const source = path === planted?.path ? planted.contents : readFileSync(path, 'utf8');
        return { contents: withAssignableThresholds(path, source), loader: 'ts' };
      }),
  };
}

async function bundle(fault?: PlantedFault): Promise<WorldFactory> {
  const { outputFiles } = await build({
    entryPoints: [join(ROOT, 'test/world/world.ts')],
    bundle: true,
    write: false,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    conditions: ['import'],
    supported: { 'dynamic-import': false },
    inject: [join(STAND_INS, 'globals.ts')],
    define: {
      'import.meta.dirname': JSON.stringify(join(ROOT, 'dist')),
      'import.meta.url': JSON.stringify(pathToFileURL(join(ROOT, 'dist/wn.cjs')).href),
    },
    plugins: [changeSources(fault), useStandIns],
    logLevel: 'error',
  });
  const module = { exports: {} as typeof import('./world.js') };
  const code = outputFiles[0]?.text ?? '';
  const evaluate = compileFunction(code, ['module', 'require'], { filename: 'world.cjs' });
  Reflect.apply(evaluate, undefined, [module, createRequire(join(ROOT, 'package.json'))]);
  return (options) => new module.exports.SimWorld(options);
}

const loaded = new Map<PlantedFault | undefined, Promise<WorldFactory>>();

/** Takes about a second at the first call, and for each planted fault. */
export function loadWorld(fault?: PlantedFault): Promise<WorldFactory> {
  const factory = loaded.get(fault) ?? bundle(fault);
  loaded.set(fault, factory);
  return factory;
}

/** Runs `test` in a new world, and removes the world afterwards. */
export async function inWorld<T>(
  test: (world: SimWorld) => Promise<T>,
  options?: WorldOptions,
): Promise<T> {
  const world = (await loadWorld())(options);
  try {
    return await test(world);
  } finally {
    await world.dispose();
  }
}
