/** The module hooks that `typescript.mjs` registers. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { transform, transformSync, version } from 'esbuild';
import { withAssignableThresholds } from './assignable.mjs';

const TYPESCRIPT = /^file:.*\.ts(\?|$)/;
const CACHE = join(import.meta.dirname, '../../node_modules/.cache/wn-tests');
/** A file with a planted fault; see `sourceWithFault` in `test/world/load.ts`. */
const PLANTED = JSON.parse(process.env.PLANTED ?? 'null');

/** In TypeScript, `./a.js` means `./a.ts` if that file exists. */
export function resolve(specifier, context, nextResolve) {
  if (specifier.startsWith('.') && TYPESCRIPT.test(context.parentURL ?? '')) {
    const url = new URL(specifier.replace(/\.js(?=\?|$)/, '.ts'), context.parentURL);
    if (existsSync(url)) return { url: url.href, shortCircuit: true };
  }
  return nextResolve(specifier, context);
}

export function load(url, context, nextLoad) {
  if (!TYPESCRIPT.test(url)) return nextLoad(url, context);
  return { format: 'module', source: compile(fileURLToPath(url)), shortCircuit: true };
}

/** Keeps each result on disk, because every test process loads about a thousand files. */
function compile(file) {
  const { source, options, cached } = compilationOf(file);
  if (existsSync(cached)) return readFileSync(cached, 'utf8');
  return keep(cached, transformSync(source, options).code);
}

/** Fills the cache on all cores. Otherwise each test process would compile one file at a time. */
export async function compileAhead(files) {
  const missing = files.map(compilationOf).filter(({ cached }) => !existsSync(cached));
  // A file with a syntax error fails when a test loads it.
  await Promise.allSettled(
    missing.map(async ({ source, options, cached }) =>
      keep(cached, (await transform(source, options)).code),
    ),
  );
}

function compilationOf(file) {
  const written = file === PLANTED?.path ? PLANTED.contents : readFileSync(file, 'utf8');
  const source = withAssignableThresholds(file, written);
  const options = {
    loader: 'ts',
    target: 'node26',
    sourcefile: basename(file),
    sourcemap: 'inline',
    sourcesContent: false,
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
  };
  const cached = join(CACHE, hash('sha256', JSON.stringify([version, options]) + source));
  return { source, options, cached };
}

function keep(cached, code) {
  mkdirSync(CACHE, { recursive: true });
  // Other processes must never read half a file.
  writeFileSync(`${cached}.${process.pid}`, code);
  renameSync(`${cached}.${process.pid}`, cached);
  return code;
}
