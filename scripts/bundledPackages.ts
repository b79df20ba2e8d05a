/**
 * Describes the packages whose code is in `dist`: their licences, which most require copies to carry,
 * and a list in CycloneDX, which scanners for vulnerabilities read.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Metafile } from 'esbuild';

const LICENSE_FILE = /^(licen[sc]e|copying|notice)/i;

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
  /** The older form of `license`. */
  readonly licenses?: readonly { readonly type: string }[];
  readonly author?: unknown;
}

/** `metafiles` name their inputs relative to `root`. Throws for a package that names no licence. */
export function describePackages(
  root: string,
  metafiles: readonly Metafile[],
  outdir: string,
): void {
  const inputs = metafiles.flatMap(({ inputs }) => Object.keys(inputs));
  const found = inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []);
  const folders = [...new Set(found)].sort();
  writeFileSync(join(outdir, 'THIRD-PARTY-LICENSES.txt'), licensesText(root, folders));
  const list = JSON.stringify(billOfMaterials(root, folders), null, 2);
  writeFileSync(join(outdir, 'wn.cdx.json'), `${list}\n`);
}

function manifestIn(folder: string): Manifest {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest;
}

function licensesText(root: string, folders: readonly string[]): string {
  /** Many packages have the same text, which is given once, with the titles of all. */
  const sections = new Map<string, { titles: string[]; text: string }>();
  for (const folder of folders) {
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
  const { name, version, license, author } = manifestIn(folder);
  const files = readdirSync(folder).filter((file) => LICENSE_FILE.test(file));
  if (license === undefined && files.length === 0)
    throw new Error(`the bundled package ${name} names no licence`);
  const texts =
    files.length > 0
      ? files.sort().map(read)
      : [`The package has no licence file. Its author is ${JSON.stringify(author)}.`];
  return { title: `${name} ${version}${license ? ` (${license})` : ''}`, text: texts.join('\n\n') };
}

/** Has no time and no serial number, so that each build of a commit writes the same list. */
function billOfMaterials(root: string, folders: readonly string[]): object {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly integrity?: string }>>;
  };
  // One version of a package may be installed in several folders.
  const components = new Map(
    folders.map((folder) => {
      const component = componentOf(join(root, folder), packages[folder]?.integrity);
      return [component.purl, component];
    }),
  );
  const own = { ...componentOf(root), type: 'application' };
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: own },
    components: [...components.values()],
    dependencies: [{ ref: own.purl, dependsOn: [...components.keys()] }],
  };
}

/** `integrity` is the lock file's hash of the archive in npm's registry. */
function componentOf(folder: string, integrity = ''): { purl: string; [field: string]: unknown } {
  const { name, version, license, licenses } = manifestIn(folder);
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  const expression = license ?? licenses?.map(({ type }) => type).join(' OR ');
  const sha512 = /sha512-(\S+)/.exec(integrity)?.[1];
  return {
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    purl,
    licenses: expression && [{ expression }],
    hashes: sha512 && [{ alg: 'SHA-512', content: Buffer.from(sha512, 'base64').toString('hex') }],
  };
}
