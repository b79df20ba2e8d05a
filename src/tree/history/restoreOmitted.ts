/** A restore goes through the files on disk, so it can't reach the folders that this copy leaves out. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { hintToReceive, OmittedFolders } from '../../repo/omittedFolders.js';
import { currentStateOf, type StateAtMoment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { matchesPathFilter } from '../paths/names.js';
import { changedPaths, changesFile } from './changedPaths.js';

/** `all` are the entries at and below `path`. Throws `not_found` if `path` itself is left out. */
export function withoutOmittedEntries(
  replica: Replica,
  all: readonly ViewEntry[],
  path: string,
): readonly ViewEntry[] {
  const omitted = new OmittedFolders(replica);
  const folder = all[0]?.path === path ? omitted.folderOf(all[0]) : null;
  if (folder === null) return all.filter((entry) => !omitted.has(entry));
  throw leftOutError(omitted, [folder], '');
}

/** Throws `not_found` if a restore of these paths would have to change a file that is left out. */
export function refuseOmittedChanges(
  replica: Replica,
  past: StateAtMoment,
  paths: readonly string[],
  removesLaterFiles: boolean,
): void {
  const omitted = new OmittedFolders(replica);
  if (omitted.isEmpty) return;
  const folders = changedPaths(currentStateOf(replica), past, paths).flatMap((change) => {
    const entry = change.after ?? (removesLaterFiles ? change.before : null);
    const counts = entry !== null && changesFile(change) && matchesPathFilter(change.path, paths);
    return (counts ? omitted.folderOf(entry) : null) ?? [];
  });
  if (folders.length > 0)
    throw leftOutError(omitted, [...new Set(folders)], ', where files would have to change');
}

function leftOutError(omitted: OmittedFolders, folders: readonly string[], why: string): WnError {
  return new WnError('not_found', `this copy leaves out ${firstFew(folders)}${why}`, {
    safe: 'nothing was changed',
    hint: say`name only paths that this copy has, or restore in another copy; to get all folders here: ${hintToReceive(omitted, folders[0]!)}; then: ${wn('sync')}`,
  });
}
