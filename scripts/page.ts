/** Builds the page of `wn board`: one script and one style sheet, which load nothing else. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

import { build, type Metafile } from 'esbuild';

const PAGE = join(import.meta.dirname, '../src/board/page');

export async function bundlePage(outdir: string): Promise<Metafile> {
  const { metafile } = await build({
    absWorkingDir: join(import.meta.dirname, '..'),
    metafile: true,
    entryPoints: { page: join(PAGE, 'main.tsx') },
    outdir,
    bundle: true,
    minify: true,
    format: 'esm',
    // `import()` loads a part of its own.
    splitting: true,
    chunkNames: '[name]',
    target: ['chrome114', 'firefox125', 'safari17'],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    legalComments: 'none',
    logLevel: 'warning',
  });
  for (const name of ['index.html', 'icon.svg']) copyFileSync(join(PAGE, name), join(outdir, name));
  return metafile;
}
