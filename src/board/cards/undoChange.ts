/** Takes changes back. A change of several files needs the user's yes to their number. */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, printTextsIn } from '../../core/phrase.js';
import type { CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isAutosave } from '../../tree/history/autosaveRuns.js';
import { undo, undoRun } from '../../tree/history/undo.js';
import { notUndonePartResult } from '../../app/results/committed.js';
import { resolveRevision } from '../../app/results/revision.js';
import type { Repository } from '../../app/workspace/repository.js';
import { commitIdOrNull, freePath } from './editCard.js';
import { commitsOfEntry, filesChangedBy } from './history.js';
import type { UndoChangeResult } from './types.js';
import { nonEmpty } from '../../core/collections.js';

/** Throws `invalid` for a strong commit. */
export async function findOrdinaryCommit(replica: Replica, commit: string): Promise<CommitRef> {
  const found = await resolveRevision(replica, commit, replica.ports.clock.wallMs());
  if (found.commit !== null) return found.commit;
  throw new WnError('invalid', 'a decision of the consensus group can’t be undone here', {
    safe: 'nothing was changed',
    hint: say`to see how: ${elsewhere(wn('undo', [commit.slice(0, 10)]))}`,
  });
}

/**
 * Undoes a change, or its whole run of autosaves. `scope` is the one file that it may affect, or
 * the number of files that the user has agreed to. Throws `invalid` if it affects another file.
 */
export async function undoChange(
  repository: Repository,
  commit: string,
  scope: { readonly only: NodeId } | { readonly files: number },
): Promise<UndoChangeResult> {
  const { replica, own } = repository;
  const ref = await findOrdinaryCommit(replica, commit);
  const files = filesChangedBy(replica, commitsOfEntry(replica, ref));
  if ('only' in scope && [...files].some((node) => node !== scope.only)) {
    throw new WnError('invalid', 'this change affects other files, so the card doesn’t undo it', {
      safe: 'nothing was changed',
      hint: say`to undo it in all files, open Activity, or run: ${elsewhere(wn('undo', [commit.slice(0, 10)]))}`,
    });
  }
  if ('files' in scope && files.size > 1 && files.size !== scope.files)
    return { commit: null, notUndone: [], filesToConfirm: files.size };
  const renamed: string[] = [];
  const outcome = await (isAutosave(replica, ref) ? undoRun : undo)(own, ref, {
    // The board can't rename files, so a conflict of names would cost one of the two.
    freePath: (taken, reservedNames) => {
      const path = freePath(repository, taken, reservedNames);
      renamed.push(path);
      return path;
    },
  });
  const notUndone = outcome.notUndone.map((part) => {
    const { path, field, why } = notUndonePartResult(part);
    return say`${path}${field === undefined ? '' : ` (${field})`}: ${why}`;
  });
  return {
    commit: commitIdOrNull(outcome),
    notUndone: printTextsIn(notUndone),
    ...nonEmpty({ renamed }),
  };
}
