/** Reads Git's `checkout` without `--`. Only the workspace knows whether a word names a deleted file. */
import type { DeletedFiles } from '../../app/history/deletedFiles.js';
import type { Repository } from '../../app/workspace/repository.js';
import { orNull, WnError } from '../../core/errors.js';
import { isPathPattern } from '../../core/text/pathPattern.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isPresent } from './historyWords.js';

/** The first word is a revision unless it is or was a path. Throws `usage` for a revision alone. */
export function sortCheckoutWords(
  repository: Repository,
  words: readonly string[],
  deleted: DeletedFiles,
): { readonly revision: string | undefined; readonly words: readonly string[] } {
  const [first = '', ...rest] = words;
  const path = orNull(() => repository.path(first));
  const isPath =
    path !== null &&
    (isPresent(repository, path) || isPathPattern(path) || deleted.at(path).length > 0);
  if (isPath) return { revision: undefined, words };
  if (rest.length > 0) return { revision: first, words: rest };

  throw new WnError('usage', `wn has no branches, and no file is or was at ${first}`, {
    hint: say`if it is a revision: ${wn('restore', [asTyped('.')], { at: first, to: '../old' })}`,
  });
}
