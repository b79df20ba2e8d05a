/** Writes the built package, and the files that users download. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** npm packs these although `files` doesn't name them. */
const ALWAYS_PACKED = ['LICENSE', 'README.md'];

/**
 * Copies the package from the built checkout `root` into the new `folder`. Its package.json has no
 * scripts, because npm would try to build a package from Git that has a script `build` or `prepare`.
 */
export function copyPackage(root: string, folder: string): void {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    readonly files: readonly string[];
  };
  mkdirSync(folder);
  for (const path of [...manifest.files, ...ALWAYS_PACKED])
    cpSync(join(root, path), join(folder, path), { recursive: true });
  const built = { ...manifest, scripts: undefined, devDependencies: undefined };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(built, null, 2)}\n`);
}

/**
 * Writes the downloads of the package in `folder` into the new folder `out`, and signs their checksums
 * with the SSH key in the file `key`. Returns the text of `SHA256SUMS`, which `sha256sum --check` reads.
 */
export function writeDownloads(folder: string, out: string, key?: string): string {
  mkdirSync(out);
  execFileSync('npm', ['pack', '--silent', '--pack-destination', out], { cwd: folder });
  cpSync(join(folder, 'dist/standalone/wn.cjs'), join(out, 'wn.cjs'));
  cpSync(join(folder, 'dist/wn.cdx.json'), join(out, 'wn.cdx.json'));
  const sums = readdirSync(out)
    .sort()
    .map((name) => `${sha256Of(join(out, name))}  ${name}\n`)
    .join('');
  writeFileSync(join(out, 'SHA256SUMS'), sums);
  if (key !== undefined)
    execFileSync('ssh-keygen', ['-q', '-Y', 'sign', '-n', 'file', '-f', key, 'SHA256SUMS'], {
      cwd: out,
      // It may ask for the key's passphrase.
      stdio: ['inherit', 'pipe', 'pipe'],
    });
  return sums;
}

function sha256Of(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
