/** The system calls that give a file, folder or link its name, and the names that they refuse. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Path } from '../../core/ports.js';
import { errnoOf } from '../disk/faults.js';
import { SYSTEM } from '../system/current.js';
import { badFileNameError, noSymlinksError } from './workFaults.js';
import { lstatIfExists } from './workFile.js';

/** Windows doesn't refuse `a:b`, but takes it for a hidden stream of the file `a`. */
export function namesStream(path: Path): boolean {
  return SYSTEM.files.hasDriveLetters && path.includes(':');
}

/**
 * Runs a system call that creates `path`. FUSE drivers refuse an invalid name with ENOENT, so if
 * all `inputs` of the call exist, ENOENT is reported as a bad name.
 */
export function giveName(path: Path, inputs: readonly string[], call: () => void): void {
  try {
    call();
  } catch (error) {
    const isRefused =
      errnoOf(error) === 'ENOENT' && inputs.every((input) => lstatIfExists(input) !== undefined);
    throw isRefused ? badFileNameError(path) : error;
  }
}

/** The errors of symlink(2) on file systems without links. A lack of permission is EACCES. */
const NO_LINKS: ReadonlySet<string> = new Set(['EPERM', 'ENOSYS', 'ENOTSUP']);

export function makeLink(target: string, absolute: string, path: Path): void {
  try {
    giveName(path, [dirname(absolute)], () => fs.symlinkSync(target, absolute));
  } catch (error) {
    throw NO_LINKS.has(errnoOf(error) ?? '') ? noSymlinksError(path) : error;
  }
}
