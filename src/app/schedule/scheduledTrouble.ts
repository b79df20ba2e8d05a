/** Makes the trouble of a scheduled run visible, since nobody may ever read its output. */
import { WnError } from '../../core/errors.js';
import type { LiveProblem } from '../live/problems.js';
import { readConfiguredRemotes } from '../remotes/remotes.js';
import type { SyncResult } from '../sync/types.js';
import type { Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';
import { updateConflictsFile } from '../trouble/conflictsFile.js';
import { notifyOfConflicts, notifyOfProblems } from '../trouble/notifications.js';

/**
 * Call this before the run, whose commit may close conflicts and whose exchange sends the user's
 * answers, and again after it. Returns the number of new conflicts.
 */
export async function showConflicts(context: Context, repository: Repository): Promise<number> {
  const update = await updateConflictsFile(repository).catch(rethrowIfBug);
  if (update instanceof WnError) return 0;
  await notifyOfConflicts(context, repository, update);
  return update.fresh.length;
}

export async function showProblemsOfRun(
  context: Context,
  repository: Repository,
  ending: SyncResult | WnError,
): Promise<void> {
  if (ending instanceof WnError && ending.code === 'interrupted') return;
  const sinceMs = context.clock.wallMs();
  const problem = (
    kind: LiveProblem['kind'],
    subject: string,
    { message, hint }: { readonly message: string; readonly hint?: string | undefined },
  ): LiveProblem => ({ kind, subject, message, ...(hint && { hint }), sinceMs });
  const error = ending instanceof WnError ? ending : null;
  const result = ending instanceof WnError ? (ending.result as SyncResult | undefined) : ending;
  const problems = [
    ...(result?.remotes ?? []).flatMap(({ name, error, coveredBy }) =>
      error && coveredBy === undefined ? problem('remote', name, error) : [],
    ),
    ...(result?.refused ?? []).map(({ path, why }) =>
      problem('left_out', path, { message: `left out ${path}: ${why}` }),
    ),
    ...(result?.unwritten ?? []).map(({ path, why }) =>
      problem('files', path, { message: `${path}: ${why}` }),
    ),
  ];
  if (error?.code === 'mass_change') problems.push(problem('held_back', '', error));
  else if (error !== null && result === undefined) {
    const [only, other] = await readConfiguredRemotes(repository.replica);
    const isRemote = only !== undefined && other === undefined && REMOTE_CODES.has(error.code);
    problems.push(isRemote ? problem('remote', only.name, error) : problem('commit', '', error));
  }
  await notifyOfProblems(context, repository, 'schedule', problems);
}

/** A sync throws the error of its only remote. With these codes, that remote is the cause. */
const REMOTE_CODES: ReadonlySet<WnError['code']> = new Set(['unreachable', 'denied']);
