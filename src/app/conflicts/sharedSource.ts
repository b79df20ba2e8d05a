/** The conflicts between commits, which every device lists. A choice is a commit. */
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { readLostNotes } from '../../tree/commit/lostNotes.js';
import { rivalWrites } from '../../tree/conflicts/authorsSide.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { withoutDisputed } from '../../tree/conflicts/disputes.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { commitResult, notUndonePartResult } from '../results/committed.js';
import { conflictFieldName, conflictResult, type ConflictResult } from '../results/conflict.js';
import { committerOf } from '../strong/commitLevel.js';
import { waitingCommit } from '../strong/rememberedCommits.js';
import {
  isSelected,
  type ConflictRequest,
  type ConflictSource,
  type SourceConflict,
} from './conflictSource.js';
import { listOpenConflicts } from '../trouble/openConflicts.js';

export const SHARED_CONFLICTS: ConflictSource<SourceConflict<ConflictResult>> = {
  async list(request) {
    const { replica } = request.repository;
    const authorsOf = (stamps: readonly Stamp[]): DeviceId[] =>
      stamps.map((at) => authorAt(request, at));
    const under = request.path ? [request.path] : undefined;
    const { shared: conflicts } = await listOpenConflicts(request.repository, under);
    const reopened = [...readLostNotes(replica).values()].filter(({ isReopened }) => isReopened);
    const unanswered = new Set(withoutDisputed(replica, conflicts, reopened));
    const waiting = await waitingCommit(request.repository, request.path);
    return conflicts.filter(matcherOf(request)).map((conflict) => {
      const { shown, hidden } = rivalWrites(replica, conflict);
      const authors = { shown: authorsOf(shown), hidden: authorsOf(hidden) };
      const commit = waiting?.files.includes(conflict.path)
        ? waiting.command
        : wn('commit', { strong: true }, [workspacePath(conflict.path)]);
      const hint = !unanswered.has(conflict) && { hint: say`to commit your choice: ${commit}` };
      return { result: { ...conflictResult(replica, conflict), ...hint }, authors };
    });
  },

  async choose(request, listed, answer) {
    const { context, repository, path, flags } = request;
    // A commit from here would lack the other files and the conditions of the one that has lost.
    const isAnswered = listed.every(({ result }) => result.hint !== undefined);
    const waiting = isAnswered && (await waitingCommit(repository, path));
    if (waiting) {
      throw new WnError(
        'not_found',
        `you have decided each place in ${path || 'this folder'} already`,
        {
          safe: 'nothing was changed',
          hint: say`to commit your choice: ${waiting.command}`,
        },
      );
    }
    const choice =
      answer.take === 'author'
        ? { ...answer, hasWritten: (at: Stamp) => answer.isAuthor(authorAt(request, at)) }
        : answer;
    const committer = committerOf(context, repository, flags);
    const outcome = await resolveConflicts(
      repository.work,
      { path, matches: matcherOf(request), choice },
      committer,
      flags.strong ? committerOf(context, repository, { ...flags, strong: false }) : committer,
    );
    const { resolved, remaining } = outcome;
    const notUndone = outcome.notUndone.map(notUndonePartResult);
    return { ...commitResult(outcome), resolved, remaining, ...nonEmpty({ notUndone }) };
  },
};

function matcherOf(request: ConflictRequest): (conflict: Conflict) => boolean {
  return (conflict) => isSelected(request, { ...conflict, field: conflictFieldName(conflict) });
}

function authorAt({ repository }: ConflictRequest, at: Stamp): DeviceId {
  return repository.replica.history.log(stampLog(at))?.dev ?? '';
}
