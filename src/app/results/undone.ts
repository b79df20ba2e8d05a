/** The results of undo and redo. */
import { EXIT } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import type { NotUndone } from '../../tree/history/inverse.js';
import type { UndoCommit } from '../../tree/history/undo.js';
import { committedResult, type CommittedResult } from './committed.js';
import { fieldName } from './operations.js';
import { Outcome } from '../workspace/outcome.js';

export interface UndoneResult extends CommittedResult {
  /** The commit that was undone. For a change that was split over several commits, the last one. */
  readonly undone: string;
  readonly notUndone: readonly NotUndoneResult[];
}

export type NotUndoneResult = Omit<NotUndone, 'field'> & { readonly field?: string };

/** Exit code 3 if some changes couldn't be undone. */
export function undoneResult(undone: UndoCommit): UndoneResult | Outcome<UndoneResult> {
  const answered = committedResult(undone);
  const committed = answered instanceof Outcome ? answered.result : answered;
  const result: UndoneResult = {
    ...committed,
    undone: showId(undone.undone),
    notUndone: undone.notUndone.map(notUndoneShown),
  };
  if (result.notUndone.length === 0) return result;
  const message = 'some of it has changed since that commit, and stays as it is';
  const next = 'to take back an older commit, name it: wn undo COMMIT; see wn log';
  return new Outcome(result, EXIT.partly, result.commit === null ? `${message}; ${next}` : message);
}

export function notUndoneShown({ path, field, why }: NotUndone): NotUndoneResult {
  return { path, ...(field && { field: fieldName(field) }), why };
}
