/** The warning for those who may act on files with conflicts. */
import { elsewhere, wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Repository } from '../workspace/repository.js';
import { firstFew } from '../../core/text/firstFew.js';

const FILES_NAMED_MAX = 10;

/** `repository` is null for a job without a copy. */
export function openConflictsText(
  repository: Repository | null,
  conflicted: readonly string[],
): UserText {
  const paths = [...new Set(conflicted)];
  const choose = repository === null ? 'to choose, run in a copy' : 'to choose';
  const command = wn('conflicts', paths.length > 1 ? [] : [workspacePath(paths[0] ?? '')]);
  const have = paths.length > 1 ? 'have conflicts' : 'has a conflict';
  return say`${firstFew(paths, FILES_NAMED_MAX)} still ${have}; ${choose}: ${repository === null ? elsewhere(command) : command}`;
}

/** For a job that reads with `--ticket`. */
export function disputedReadText(path: string): UserText {
  return say`wn: ${path} has a conflict, so this version may lack changes; to choose, run in a copy: ${elsewhere(wn('conflicts', [workspacePath(path)]))}`;
}
