/**
 * Decides when one reading of a large file is enough. A commit must not take a file that a program
 * writes to meanwhile. Usually the file's stat shows such a write. Other files are read twice, and both
 * hashes must agree.
 */
import { orNull } from '../../core/errors.js';
import { isFileUnchanged } from '../../core/fileStat.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { statSignatureOf } from '../snapshot/entry.js';
import { isDatabaseFile } from '../text/fileBytes.js';

/** For a smaller file, a second reading costs less than asking whether a program has it open. */
const READ_ONCE_BYTES_MIN = 8 * 1024 * 1024;

interface FoundFile {
  readonly path: string;
  readonly stat: FileStat;
}

/**
 * The paths of the large files whose stat will show any write from now on. That isn't so for a
 * database, within the tick of the last write, or if a program has the file open: it may be amid a
 * long write, or write through `mmap`.
 */
export function filesThatShowWrites(
  dir: WorkDir,
  files: readonly FoundFile[],
  nowMs: number,
): ReadonlySet<string> {
  if (dir.hidesWriters === true) return new Set();
  const paths = files
    .filter(({ stat }) => stat.size >= READ_ONCE_BYTES_MIN)
    .filter(({ stat }) => statSignatureOf(stat, nowMs).mtimeMs >= 0)
    .map(({ path }) => path)
    .filter((path) => !isDatabaseFile(dir, path));
  const open = dir.openForWriting(paths);
  return new Set(paths.filter((path) => !open.has(path)));
}

/** Also compares `ctime`, because a program can set `mtime` back after its write. */
export function hasSameStat(dir: WorkDir, { path, stat }: FoundFile): boolean {
  const now = orNull(() => dir.stat(path));
  return isFileUnchanged(stat, now) && now?.ctimeMs === stat.ctimeMs;
}
