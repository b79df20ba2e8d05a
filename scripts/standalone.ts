/**
 * Writes the standalone file: `bin/wn.js` with the code of `src/standalone`, then the licences, then
 * the compressed files of the package. The last two are comments, which Node.js skips quickly.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { brotliCompress, constants, zstdCompress } from 'node:zlib';

import { build, type Plugin } from 'esbuild';

import { toBase85 } from '../src/standalone/base85.js';
import { FOLDER_PREFIX, OWN_COPY, type PackedBuild } from '../src/standalone/unpack.js';
import { replaceOrFail } from './bundlePlugins.js';
import { toAscii } from './writeProgram.js';

const PACKAGE_FILES = ['LICENSE', 'NOTICE', 'oclif.manifest.json', 'package.json'];
const BIN_FILES = ['bin/load.js', 'bin/package.json', 'bin/wn.js'];
/**
 * Files of `dist` that would take the file above 5 MB: the library, the code cache, the list of
 * packages, and the large addons of the DHT for other systems than Linux with glibc.
 */
const LEFT_OUT =
  /^library\.|\.cache$|\.cdx\.json$|^native\/(?!linux-[^-/]+\/).*\/(sodium|udx)-native\.node$/;
/** Files that only the unpacked program has. */
const ADDED = {
  // The cache may be in a workspace or a checkout.
  '.gitignore': '*\n',
  'dist/standalone/unpacked.txt': 'The standalone file of wn has unpacked these files.\n',
};
const BINARY = /\.(node|wasm)$/;

type Files = readonly (readonly [path: string, bytes: Buffer])[];
const joined = (files: Files): Buffer => Buffer.concat(files.map(([, bytes]) => bytes));

/** The window covers the whole bundle, which repeats modules. Brotli takes twice as long for this size. */
function compressTexts(files: Files): Promise<Buffer> {
  const params = {
    [constants.ZSTD_c_compressionLevel]: 19,
    [constants.ZSTD_c_windowLog]: 25,
    [constants.ZSTD_c_enableLongDistanceMatching]: 1,
  };
  return promisify(zstdCompress)(joined(files), { params });
}

function compressBinaries(files: Files): Promise<Buffer> {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 10, [constants.BROTLI_PARAM_LGWIN]: 24 };
  return promisify(brotliCompress)(joined(files), { params });
}

/** `outdir` has the other files of `dist`. */
export async function writeStandalone(root: string, outdir: string): Promise<void> {
  const contents = readContents(root, outdir);
  const text = (path: string): string => contents.get(path)!.toString();
  const { version } = JSON.parse(text('package.json')) as { version: string };
  const texts = [...contents].filter(([path]) => !BINARY.test(path));
  const binaries = [...contents].filter(([path]) => BINARY.test(path));
  const streams = await Promise.all([compressTexts(texts), compressBinaries(binaries)]);
  const packed = Buffer.concat(streams);
  const launcher = await bundleLauncher(root);
  const sha256 = createHash('sha256').update(packed).digest('hex');
  const buildId = createHash('sha256').update(sha256).update(launcher).digest('hex').slice(0, 16);
  const program: PackedBuild = {
    folder: `${FOLDER_PREFIX}${version}-${buildId}`,
    sha256,
    packedBytes: packed.length,
    secondStreamAt: streams[0].length,
    files: [...texts, ...binaries].map(([path, { length }]) => [path, length]),
  };
  const licences = ['NOTICE', 'LICENSE', 'dist/THIRD-PARTY-LICENSES.txt'].map(text).join('\n');
  const whole = [
    replaceOrFail(text('bin/wn.js'), "require('./load.js')", 'launch()'),
    `// This is wn ${version} in one file. Its licences and its compressed files follow the code.`,
    // Below a package.json with `"type": "module"`, Node.js runs the file as an ES module.
    `function launch() {
${launcher}
var file = typeof __filename === 'string' ? __filename : process.argv[1];
return launcher.launch(file, ${JSON.stringify(program)});
}`,
    ...licences.split(/\r\n?|\n/).map((line) => `// ${line}`),
  ].join('\n');
  const file = join(outdir, relative('dist', OWN_COPY));
  mkdirSync(dirname(file));
  // One character beyond ASCII would double the memory and the time that Node.js takes to read it.
  writeFileSync(file, `${toAscii(whole)}\n//${toBase85(packed)}\n`, { mode: 0o755 });
}

function readContents(root: string, outdir: string): ReadonlyMap<string, Buffer> {
  const built = readdirSync(outdir, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll(sep, '/'))
    .filter((path) => !LEFT_OUT.test(path) && statSync(join(outdir, path)).isFile())
    .sort();
  const read = (folder: string, path: string): Buffer => readFileSync(join(folder, path));
  return new Map([
    ...Object.entries(ADDED).map(([path, text]) => [path, Buffer.from(text)] as const),
    ...[...PACKAGE_FILES, ...BIN_FILES].map((path) => [path, read(root, path)] as const),
    ...built.map((path) => [`dist/${path}`, read(outdir, path)] as const),
  ]);
}

/** Loads each of Node's modules on its first use. Only the first start needs `crypto` and `zlib`. */
const lazyBuiltIns: Plugin = {
  name: 'lazy-built-ins',
  setup(builder) {
    builder.onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: 'built-in' }));
    builder.onLoad({ filter: /./, namespace: 'built-in' }, ({ path }) => ({
      // esbuild copies a module's own properties, but keeps its prototype.
      contents: `module.exports = Object.create(new Proxy({}, { get: (_, name) => name === '__esModule' || process.getBuiltinModule('${path}')[name] }));`,
    }));
  },
};

async function bundleLauncher(root: string): Promise<string> {
  const { outputFiles } = await build({
    absWorkingDir: root,
    entryPoints: ['src/standalone/launch.ts'],
    bundle: true,
    write: false,
    format: 'iife',
    globalName: 'launcher',
    // An old Node.js must be able to parse the file, to say that it is too old.
    target: 'es2015',
    plugins: [lazyBuiltIns],
  });
  return outputFiles[0]!.text;
}
