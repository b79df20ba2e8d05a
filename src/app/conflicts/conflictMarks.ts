/** Conflicts in the two letters of `git status --short`. The first is this device, the second the others. */
import { stampLog } from '../../core/model/hlc.js';
import type { LogId } from '../../core/model/ids.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts, pathsOfConflict, type Conflict } from '../../tree/conflicts/conflicts.js';
import { listCommittedDisputes, listDisputes } from '../../tree/conflicts/disputes.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { Repository } from '../workspace/repository.js';

/** By path. If a file has several conflicts, a delete or a name says more than `UU`. */
export async function conflictMarks(
  { work, replica }: Repository,
  under: readonly string[] | undefined,
): Promise<ReadonlyMap<string, string>> {
  const marks = new Map<string, string>();
  for (const conflict of listConflicts(replica, under)) {
    for (const path of pathsOfConflict(conflict))
      if (matchesPathFilter(path, under) && (marks.get(path) ?? 'UU') === 'UU')
        marks.set(path, markOf(replica, conflict));
  }
  for (const { path, kind } of await listDisputes(work, under))
    marks.set(path, kind === 'delete' ? 'UD' : kind === 'edit' ? 'DU' : 'UU');
  for (const { path } of await listCommittedDisputes(work, under)) marks.set(path, 'UU');
  return marks;
}

function markOf({ history, device }: Replica, conflict: Conflict): string {
  const isOwn = (log: LogId): boolean => history.log(log)?.dev === device;
  if (conflict.kind === 'delete')
    return conflict.deletes.some(({ log }) => isOwn(log)) ? 'DU' : 'UD';
  if (conflict.kind === 'edit') return conflict.edits.map(stampLog).some(isOwn) ? 'UD' : 'DU';
  return conflict.kind === 'name' ? 'AA' : 'UU';
}
