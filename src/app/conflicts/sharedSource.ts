/** The conflicts between commits, which every device lists. A choice is a commit. */
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { rivalWrites } from '../../tree/conflicts/authorsSide.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import { authorOfWrite } from '../../tree/conflicts/chooseSide.js';
import { resolveConflicts } from '../../tree/conflicts/resolve.js';
import { commitResult, notUndonePartResult } from '../results/committed.js';
import { conflictFieldName, conflictResult, type ConflictResult } from '../results/conflict.js';
import { committerOf } from '../strong/commitLevel.js';
import { waitingCommit } from '../strong/openCommits.js';
import {
  isSelected,
  type ConflictRequest,
  type ConflictSource,
  type SourceConflict,
  type ResolvedResult,
} from './conflictSource.js';
import { listOpenConflicts } from '../trouble/openConflicts.js';
import { joinNotes } from '../../tree/conflicts/joinNotes.js';

export const SHARED_CONFLICTS: ConflictSource<SourceConflict<ConflictResult>> = {
  async list(request) {
    const { replica } = request.repository;
    const under = request.path ? [request.path] : undefined;
    const { shared, decided } = await listOpenConflicts(request.repository, under);
    const waiting = await waitingCommit(request.repository, request.path);
    return [...shared, ...decided].filter(matcherOf(request)).map((conflict) => {
      const authorsOf = (stamps: readonly Stamp[]): DeviceId[] =>
        stamps.map((at) => authorOfWrite(replica, conflict.node, at));
      const { shown, hidden } = rivalWrites(replica, conflict);
      const authors = { shown: authorsOf(shown), hidden: authorsOf(hidden) };
      const commit = waiting?.files.includes(conflict.path)
        ? waiting.commitWith
        : wn('commit', { strong: true }, [workspacePath(conflict.path)]);
      const next = { isDecided: true, hint: say`to commit your choice: ${commit}` } as const;
      const result = conflictResult(replica, conflict);
      return { result: decided.includes(conflict) ? { ...result, ...next } : result, authors };
    });
  },

  async choose(request, listed, answer) {
    const { context, repository, path, flags } = request;
    // A commit from here would lack the other files and the conditions of the one that has lost.
    const isAnswered = listed.every(({ result }) => result.isDecided);
    const waiting = isAnswered && (await waitingCommit(repository, path));
    if (waiting) {
      throw new WnError(
        'not_found',
        `you have resolved each place in ${path || 'this folder'} already`,
        {
          safe: 'nothing was changed',
          hint: say`to commit your choice: ${waiting.commitWith}`,
        },
      );
    }
    if (answer.take === 'mine' || answer.take === 'theirs') refuseOthersWaiting(request, listed);
    const choice =
      answer.take === 'author'
        ? {
            ...answer,
            hasWritten: (node: NodeId, at: Stamp) =>
              answer.isAuthor(authorOfWrite(repository.replica, node, at)),
          }
        : answer;
    const committer = committerOf(context, repository, { ...flags, isAnswer: true });
    const outcome = await resolveConflicts(
      repository.work,
      { path, matches: matcherOf(request), choice },
      committer,
      flags.strong ? committerOf(context, repository, { ...flags, strong: false }) : committer,
    );
    const { resolved, remaining, undecided: waitsForChoices } = outcome;
    const notUndone = outcome.notUndone.map(notUndonePartResult);
    return {
      ...commitResult(outcome),
      resolved,
      remaining,
      ...nonEmpty({ notUndone, waitsForChoices }),
    };
  },
};

export async function joinSharedNotes(request: ConflictRequest): Promise<ResolvedResult> {
  const { context, repository, path, flags } = request;
  const committer = committerOf(context, repository, { ...flags, isAnswer: true });
  const outcome = await joinNotes(
    repository.work,
    { path, matches: matcherOf(request) },
    committer,
  );
  return { ...commitResult(outcome), resolved: outcome.resolved, remaining: outcome.remaining };
}

/**
 * A change that waits has no rival, so `mine` would drop somebody's lines although the user has written
 * nothing there. One such change refuses the answer for a whole folder, too.
 */
function refuseOthersWaiting(
  { flags: { line } }: ConflictRequest,
  listed: readonly SourceConflict<ConflictResult>[],
): void {
  const waiting = listed
    .map(({ result }) => result)
    .find(({ isWaiting, mine, lost }) => isWaiting && mine !== lost[0]?.value);
  if (waiting === undefined) return;
  const { path, needsStrong: strong } = waiting;
  const answer = (resolve: string): UserText =>
    wn('conflicts', [workspacePath(path)], { line, resolve, strong });
  throw new WnError(
    'invalid',
    `mine and theirs don’t apply to ${path}, where somebody else’s changes wait`,
    {
      safe: 'nothing was changed',
      hint: say`to take them: ${answer('lost')}; to drop them: ${answer('kept')}`,
    },
  );
}

function matcherOf(request: ConflictRequest): (conflict: Conflict) => boolean {
  // Scripts know the conflict of a whole text as that of the field `body`.
  const fieldOf = (conflict: Conflict): string | null =>
    conflict.kind === 'text' && conflict.whole ? 'body' : conflictFieldName(conflict);
  return (conflict) => isSelected(request, { ...conflict, field: fieldOf(conflict) });
}
