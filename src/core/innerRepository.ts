/**
 * A subfolder that holds `.git` or `.wn` belongs to that repository, which may have other members.
 * Scans don't enter such a folder, and the working directory refuses each change inside it.
 */
import { memoize } from './collections.js';
import { adviceText, orNull, WnError, type Advice } from './errors.js';
import { named, say } from './phrase.js';
import type { WorkDir } from './ports.js';

export const REPOSITORY_NAMES: readonly string[] = ['.git', '.wn'];

/** The last repair in each message about a path that a commit leaves out. */
export const TO_LEAVE_OUT = 'to leave it out, add it to .wnignore';

export const INNER_REPOSITORY = {
  message: 'holds a repository of its own',
  repair: TO_LEAVE_OUT,
} satisfies Advice;

type Disk = Pick<WorkDir, 'stat'>;

/** Returns the outermost inner repository above a path. */
export type RepositoryFinder = (path: string) => string | undefined;

export function holdsRepository(dir: Disk, folder: string): boolean {
  return REPOSITORY_NAMES.some((name) => orNull(() => dir.stat(`${folder}/${name}`)) !== null);
}

/** Looks at each folder only once, so don't keep the result beyond one step. */
export function repositoryFinder(dir: Disk): RepositoryFinder {
  const atOrAbove = memoize(
    Infinity,
    (folder: string): string => above(folder) ?? (holdsRepository(dir, folder) ? folder : ''),
  );
  const above: RepositoryFinder = (path) =>
    (path.includes('/') && atOrAbove(path.slice(0, path.lastIndexOf('/')))) || undefined;
  return above;
}

/** Throws an error that concerns only `path`, if that is inside an inner repository. */
export function refuseInnerRepository(dir: Disk, path: string): void {
  const folder = repositoryFinder(dir)(path);
  if (folder === undefined) return;
  const message = say`${named(folder)} ${INNER_REPOSITORY.message}`;
  const repair = 'make the change in that repository, or move its .git or .wn out of the folder';
  throw new WnError('unreadable', say`can’t change ${named(path)}: ${message}`, {
    safe: 'nothing in that folder was changed',
    hint: repair,
    ofPath: adviceText({ message, repair }),
  });
}
