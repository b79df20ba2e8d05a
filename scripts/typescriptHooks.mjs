/** The module hooks that compile TypeScript, for scripts and for tests. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { basename, join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { transform, transformSync, version } from 'esbuild';

const TYPESCRIPT = /^file:.*\.ts(\?|$)/;
const CACHE = join(import.meta.dirname, '../node_modules/.cache/wn-tests');

export function registerTypeScript(sourceOf = (file) => readFileSync(file, 'utf8')) {
  const load = (url, context, nextLoad) => {
    if (!TYPESCRIPT.test(url)) return nextLoad(url, context);
    return { format: 'module', source: compile(fileURLToPath(url), sourceOf), shortCircuit: true };
  };
  process.setSourceMapsEnabled(true);
  registerHooks({ resolve, load });
}

/** In TypeScript, `./a.js` means `./a.ts` if that file exists. */
function resolve(specifier, context, nextResolve) {
  if (specifier.startsWith('.') && TYPESCRIPT.test(context.parentURL ?? '')) {
    const url = new URL(specifier.replace(/\.js(?=\?|$)/, '.ts'), context.parentURL);
    if (existsSync(url)) return { url: url.href, shortCircuit: true };
  }
  return nextResolve(specifier, context);
}

/** Keeps each result on disk, because every test process loads about a thousand files. */
function compile(file, sourceOf) {
  const { source, options, cached } = compilationOf(file, sourceOf(file));
  if (existsSync(cached)) return readFileSync(cached, 'utf8');
  return keep(cached, transformSync(source, options).code);
}

/** Fills the cache on all cores. Otherwise each test process would compile one file at a time. */
export async function compileAhead(files, sourceOf) {
  const missing = files
    .map((file) => compilationOf(file, sourceOf(file)))
    .filter(({ cached }) => !existsSync(cached));
  // A file with a syntax error fails when a test loads it.
  await Promise.allSettled(
    missing.map(async ({ source, options, cached }) =>
      keep(cached, (await transform(source, options)).code),
    ),
  );
}

function compilationOf(file, source) {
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
