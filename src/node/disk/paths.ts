/**
 * Checks the relative paths that ports take, as the last defence against path traversal. The rules
 * for which names may appear in a workspace are in `tree`.
 */
import { WnError } from '../../core/errors.js';
import { SYSTEM } from '../system/current.js';

/** An empty part (so also an absolute path and a trailing `/`), `.` or `..`; NUL. */
const NOT_INSIDE = /(?:^|\/)\.{0,2}(?:\/|$)|\0/;
/** On Windows, a backslash separates folders, and a colon names a drive or an alternate stream. */
const NOT_ON_WINDOWS = /[\\:]/;
/** Matches most names, and is quick. */
const PLAIN_NAME = /^[\w.~ -]+$/;

/** Throws `invalid` unless `path` is relative, normal and stays inside its root. */
export function checkRelativePath(path: string): void {
  const bad =
    NOT_INSIDE.test(path) ||
    // A lone surrogate would be written as U+FFFD, and so name another file.
    !path.isWellFormed() ||
    (SYSTEM.files.hasDriveLetters && NOT_ON_WINDOWS.test(path));
  if (bad) throw new WnError('invalid', `not a path inside the folder: ${JSON.stringify(path)}`);
}

/** A faster `checkRelativePath` for a path whose `parent` was checked already. */
export function checkLastPathPart(path: string, parent: string): void {
  const name = parent === '' ? path : path.slice(parent.length + 1);
  if (name.startsWith('.') || !PLAIN_NAME.test(name)) checkRelativePath(path);
}

/** The folder that holds `path`; '' for the root itself. */
export function parentOf(path: string): string {
  const cut = path.lastIndexOf('/');
  return cut < 0 ? '' : path.slice(0, cut);
}

/** Every folder above `path`, from the outermost inwards; without the root. */
export function* foldersAbove(path: string): Generator<string> {
  for (let cut = path.indexOf('/'); cut >= 0; cut = path.indexOf('/', cut + 1)) {
    yield path.slice(0, cut);
  }
}
