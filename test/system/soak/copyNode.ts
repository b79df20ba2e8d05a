/** Puts Node.js into a folder that stands in for another machine. */
import { execFileSync } from 'node:child_process';
import { cpSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * Copies the running Node.js to `prefix/bin/node`, and returns that path. Some builds, such as
 * conda-forge's, load libraries from `../lib`, so those go to `prefix/lib`.
 */
export function copyNode(prefix: string): string {
  const node = join(prefix, 'bin/node');
  cpSync(process.execPath, node);
  const loaded = execFileSync('ldd', [process.execPath], { encoding: 'utf8' });
  for (const library of loaded.match(/\S+\/bin\/\.\.\/lib\/\S+/g) ?? [])
    cpSync(realpathSync(library), join(prefix, 'lib', basename(library)));
  return node;
}
