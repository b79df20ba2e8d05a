/** Detects whether a file changed since the last `stat`. */
import type { FileStat } from './ports.js';

/**
 * Checks that the same file, or nothing, is still at a path and that nobody wrote to it. Ignores
 * `ctime`, because a new hard link or name changes that, too.
 */
export function isFileUnchanged(was: FileStat | null, is: FileStat | null): boolean {
  if (was === null || is === null) return was === is;
  return (
    was.kind === is.kind &&
    was.ino === is.ino &&
    was.size === is.size &&
    was.mtimeMs === is.mtimeMs &&
    was.executable === is.executable
  );
}
