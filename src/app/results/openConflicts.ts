/** The warning for those who may act on files with conflicts. */
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import type { Repository } from '../workspace/repository.js';
import { firstFew } from './counted.js';

const FILES_NAMED_MAX = 10;

/** `repository` is null for a job without a copy. */
export function openConflictsText(
  repository: Repository | null,
  conflicted: readonly string[],
): string {
  const paths = [...new Set(conflicted)];
  const choose = repository === null ? 'to choose, run in a copy' : 'to choose';
  if (paths.length > 1)
    return `${firstFew(paths, FILES_NAMED_MAX)} still have conflicts; ${choose}: wn conflicts`;
  const [path = ''] = paths;
  const argument = pathAsShellArgument(repository?.pathFromCurrentFolder(path) ?? path);
  return `${path} still has a conflict; ${choose}: wn conflicts ${argument}`;
}

/** For a job that reads with `--ticket`. */
export function disputedReadText(path: string): string {
  return `wn: ${path} has a conflict, so this version may lack changes; to choose, run in a copy: wn conflicts ${pathAsShellArgument(path)}`;
}
