/** Builds the page of `wn board`: its scripts, a style sheet, icons, and a service worker that keeps them. */
import { createHash } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { build, type BuildOptions, type Metafile } from 'esbuild';
import { minifySync } from 'oxc-minify';

const PAGE = join(import.meta.dirname, '../src/board/page');

const COPIED = ['index.html', 'icon.svg'];
const HOME_SCREEN_ICONS = ['icon-192.png', 'icon-512.png'];

const FOR_BROWSERS = {
  absWorkingDir: join(import.meta.dirname, '..'),
  metafile: true,
  bundle: true,
  minify: true,
  target: ['chrome114', 'firefox125', 'safari17'],
  charset: 'utf8',
  legalComments: 'none',
  logLevel: 'warning',
} satisfies BuildOptions;

/** After gzip, this saves 4% on what esbuild has minified, which keeps the page below 100 KB. */
function minifyAgain(outdir: string, { outputs }: Metafile): void {
  for (const name of Object.keys(outputs).filter((path) => path.endsWith('.js'))) {
    const path = join(outdir, basename(name));
    const options = { module: true, compress: { target: FOR_BROWSERS.target } };
    const { code, errors } = minifySync(name, readFileSync(path, 'utf8'), options);
    if (errors.length > 0) throw new Error(`can’t minify ${name}: ${errors[0]!.message}`);
    writeFileSync(path, code);
  }
}

export async function bundlePage(outdir: string): Promise<Metafile> {
  const { metafile: page } = await build({
    ...FOR_BROWSERS,
    entryPoints: { page: join(PAGE, 'main.tsx') },
    outdir,
    format: 'esm',
    // `import()` loads a part of its own.
    splitting: true,
    chunkNames: '[name]',
    jsx: 'automatic',
    jsxImportSource: 'preact',
  });
  minifyAgain(outdir, page);
  for (const name of [...COPIED, ...HOME_SCREEN_ICONS])
    copyFileSync(join(PAGE, name), join(outdir, name));
  // The hashes make the worker differ with each version of the page, so that browsers update both.
  const files = [...COPIED, ...Object.keys(page.outputs).map((path) => basename(path))].map(
    (url) => {
      const hash = createHash('sha256')
        .update(readFileSync(join(outdir, url)))
        .digest();
      return {
        url,
        revision: hash.toString('hex', 0, 8),
        integrity: `sha256-${hash.toString('base64')}`,
      };
    },
  );
  const { metafile: worker } = await build({
    ...FOR_BROWSERS,
    entryPoints: { worker: join(PAGE, 'offline/serviceWorker.ts') },
    outdir,
    format: 'iife',
    // Workbox's private members.
    mangleProps: /^_[a-z]/,
    define: { PAGE_FILES: JSON.stringify(files) },
  });
  return {
    inputs: { ...page.inputs, ...worker.inputs },
    outputs: { ...page.outputs, ...worker.outputs },
  };
}
