/** Detects whether a file changed since the last `stat`, or is in use. */
import type { FileStat } from './ports.js';
import { mayBeDatabaseSize } from './sqliteFiles.js';
import type { UserText } from './phrase.js';
import { adviceOf, type Advice } from './errors.js';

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

/**
 * Whether the file is likely to change without a notification to its folder's watch: by a write under
 * another of its names, or through `mmap`, which databases use.
 */
export function mayChangeUnnoticed(stat: FileStat, isText: boolean): boolean {
  if (stat.hasOtherNames === true) return true;
  return stat.size > 0 && mayBeDatabaseSize(stat.size) && !isText;
}

/** The start of each reason with `isInUse`, which ends when another program is done with the file. */
export const IN_USE = 'it is in use';
export const OPEN_FOR_WRITING: Advice = {
  isInUse: true,
  message: `${IN_USE}: a program has it open for writing`,
  repair: 'close it, or end that program',
};

export function isInUse({ why }: { readonly why: UserText }): boolean {
  return adviceOf(why).isInUse === true;
}

/** Reproducible builds give all files a time before this one, which says nothing about their age. */
const REAL_TIMES_FROM_MS = Date.UTC(2001, 0);

export function isDatedBefore(stat: FileStat | null, timeMs: number): boolean {
  return stat !== null && stat.mtimeMs >= REAL_TIMES_FROM_MS && stat.mtimeMs <= timeMs;
}
