/** The errors for changes and conflicts that hide an earlier holder's work, with the way to that work. */
import { WnError } from '../../core/errors.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { statOf } from '../../tree/write/onDisk.js';
import { firstFew } from '../results/counted.js';
import type { Repository } from '../workspace/repository.js';

export const HOLDERS_WORK = 'the work of an earlier holder';
export const COMMAND_NOT_RUN = 'the command wasn’t run';

/** `repository` is null for a job without a copy. */
export function hidingConflictError(
  repository: Repository | null,
  path: string,
  outcome?: string,
): WnError {
  const argument = pathAsShellArgument(repository?.pathFromCurrentFolder(path) ?? path);
  const where = repository === null ? ', in a copy' : '';
  const steps = [outcome, `resolve the conflict first${where}: wn conflicts ${argument}`];
  return new WnError('conflict', `a conflict in ${path} may hide ${HOLDERS_WORK}`, {
    hint: steps.filter(Boolean).join('; '),
  });
}

/** The next claim names the others. */
const PATHS_MAX = 10;

/** The hint offers no commit, which would let a killed run's half-written files replace the holder's. */
export function hiddenWorkError(
  repository: Repository,
  hiding: readonly string[],
  outcome?: string,
): WnError {
  const { replica, work } = repository;
  const paths = hiding.slice(0, PATHS_MAX);
  const restorable = paths.filter((path) => replica.view.entry(path) !== null);
  const deleted = paths.filter((path) => !restorable.includes(path));
  const words = (some: readonly string[]): string =>
    some.map((path) => pathAsShellArgument(repository.pathFromCurrentFolder(path))).join(' ');
  // Without the flag, the restore of a missing file may commit.
  const flag = restorable.some((path) => statOf(work.dir, path) === null) ? ' --discard' : '';
  const steps = [
    outcome,
    restorable.length > 0 && `to get the holder’s version: wn restore ${words(restorable)}${flag}`,
    deleted.length > 0 &&
      `move out of the workspace what the holder has deleted: ${words(deleted)}`,
    'then claim again',
    restorable.length > 0 && 'to get your edit back within 7 days: wn restore FILE --saved',
  ];
  const message = `your uncommitted change to ${firstFew(hiding)} hides ${HOLDERS_WORK}`;
  return new WnError('conflict', message, { hint: steps.filter(Boolean).join('; ') });
}
