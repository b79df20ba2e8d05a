/** Collects the licences of the packages whose code is in `dist`. Most require that copies carry them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Metafile } from 'esbuild';

const LICENSE_FILE = /^(licen[sc]e|copying|notice)/i;

/** `metafiles` name their inputs relative to `root`. Throws for a package that names no licence. */
export function licensesText(root: string, metafiles: readonly Metafile[]): string {
  const inputs = metafiles.flatMap(({ inputs }) => Object.keys(inputs));
  const folders = inputs.flatMap(
    (path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  );
  /** Many packages have the same text, which is given once, with the titles of all. */
  const sections = new Map<string, { titles: string[]; text: string }>();
  for (const folder of [...new Set(folders)].sort()) {
    const { title, text } = licenseOf(join(root, folder));
    const words = text.replace(/\s+/g, ' ');
    sections.set(words, { titles: [...(sections.get(words)?.titles ?? []), title], text });
  }
  const texts = [...sections.values()].map(
    ({ titles, text }) => `${titles.join('\n')}\n\n${text}\n`,
  );
  const head = 'The files in this folder include code of the following packages.\n';
  return [head, ...texts].join(`\n${'='.repeat(80)}\n`);
}

function licenseOf(folder: string): { title: string; text: string } {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8').trim();
  const { name, version, license, author } = JSON.parse(read('package.json')) as {
    readonly name: string;
    readonly version: string;
    readonly license?: string;
    readonly author?: unknown;
  };
  const files = readdirSync(folder).filter((file) => LICENSE_FILE.test(file));
  if (license === undefined && files.length === 0)
    throw new Error(`the bundled package ${name} names no licence`);
  const texts =
    files.length > 0
      ? files.sort().map(read)
      : [`The package has no licence file. Its author is ${JSON.stringify(author)}.`];
  return { title: `${name} ${version}${license ? ` (${license})` : ''}`, text: texts.join('\n\n') };
}
