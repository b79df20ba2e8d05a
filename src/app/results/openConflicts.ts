/** The warning for those who may act on files with conflicts. */
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { Conflict } from '../../tree/conflicts/conflicts.js';
import type { Repository } from '../workspace/repository.js';
import { firstFew } from './counted.js';

const FILES_NAMED_MAX = 10;

export function openConflictsText(repository: Repository, conflicts: readonly Conflict[]): string {
  const paths = [...new Set(conflicts.map(({ path }) => path))];
  if (paths.length > 1)
    return `${firstFew(paths, FILES_NAMED_MAX)} still have conflicts; to choose: wn conflicts`;
  const [path = ''] = paths;
  const argument = pathAsShellArgument(repository.pathFromCurrentFolder(path));
  return `${path} still has a conflict; to choose: wn conflicts ${argument}`;
}

/** For a job that reads with `--ticket`. */
export function disputedReadText(path: string): string {
  return `wn: ${path} has a conflict, so this version may lack changes; to choose, run in a copy: wn conflicts ${pathAsShellArgument(path)}`;
}
