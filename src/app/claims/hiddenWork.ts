/** The errors for changes and conflicts that hide an earlier holder's work, with the way to that work. */
import { WnError, joinHints } from '../../core/errors.js';
import { asTyped, wn, workspacePath, elsewhere } from '../../core/hints/commandLine.js';
import { say, joinTexts } from '../../core/phrase.js';
import { statOf } from '../../tree/write/onDisk.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Repository } from '../workspace/repository.js';

export const HOLDERS_WORK = 'the work of an earlier holder';
export const COMMAND_NOT_RUN = 'the command wasn’t run';

/** `repository` is null for a job without a copy. */
export function hidingConflictError(
  repository: Repository | null,
  path: string,
  outcome?: string,
): WnError {
  const resolve = wn('conflicts', [workspacePath(path)]);
  const how = repository === null ? say`, in a copy: ${elsewhere(resolve)}` : say`: ${resolve}`;
  return new WnError('conflict', `a conflict in ${path} may hide ${HOLDERS_WORK}`, {
    hint: joinHints(outcome, say`resolve the conflict first${how}`),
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
  const [first, ...more] = restorable.map(workspacePath);
  // Without the flag, the restore of a missing file may commit.
  const discard = restorable.some((path) => statOf(work.dir, path) === null);
  const hint = joinHints(
    outcome,
    first && say`to get the holder’s version: ${wn('restore', [first, ...more], { discard })}`,
    deleted[0] &&
      say`move out of the workspace what the holder has deleted: ${joinTexts(deleted.map(workspacePath), ' ')}`,
    'then claim again',
    first &&
      say`to get your edit back within 7 days: ${wn('restore', [asTyped('FILE')], { saved: true })}`,
  );
  const message = `your uncommitted change to ${firstFew(hiding)} hides ${HOLDERS_WORK}`;
  return new WnError('conflict', message, { hint });
}
