/** The system calls that give a file, folder or link its name, and the names that they refuse. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Path } from '../../core/ports.js';
import { errnoOf } from '../disk/faults.js';
import { SYSTEM } from '../system/current.js';
import { badFileNameError, noSymlinksError } from './workFaults.js';
import { lstatIfExists } from './workFile.js';
import type { Traits } from '../disk/probes.js';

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

/**
 * Whether two existing paths name the same file, and differ only in case or Unicode form. Inodes
 * can't decide this, since FUSE gives each spelling its own. So this checks that the folder
 * doesn't list both spellings.
 */
export function isOneName(root: string, traits: Traits, from: Path, to: Path): boolean {
  const fold = (path: Path): string => {
    const normal = traits.normalises ? path.normalize('NFC') : path;
    return traits.caseInsensitive ? normal.toLowerCase() : normal;
  };
  if (fold(from) !== fold(to)) return false;
  const [parts, others] = [from.split('/'), to.split('/')];
  return parts.every((part, at) => {
    if (part === others[at]) return true;
    const names = fs.readdirSync([root, ...parts.slice(0, at)].join('/'));
    return !names.includes(part) || !names.includes(others[at] ?? '');
  });
}
