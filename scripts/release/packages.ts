/** Writes the files that users download. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Writes npm's package and the standalone file of the built checkout into the new folder `out`.
 * Returns the text of `SHA256SUMS`, which `sha256sum --check` reads.
 */
export function writePackages(root: string, out: string): string {
  mkdirSync(out);
  execFileSync('npm', ['pack', '--silent', '--pack-destination', out], { cwd: root });
  copyFileSync(join(root, 'dist/standalone/wn.cjs'), join(out, 'wn.cjs'));
  const sums = readdirSync(out)
    .sort()
    .map((name) => `${sha256Of(join(out, name))}  ${name}\n`)
    .join('');
  writeFileSync(join(out, 'SHA256SUMS'), sums);
  return sums;
}

function sha256Of(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
