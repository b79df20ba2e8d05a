/** Reads patterns such as `'*.txt'` for the commands that change files. */
import type { Repository } from '../../app/workspace/repository.js';
import { WnError } from '../../core/errors.js';
import { isPathPattern, pathMatcher } from '../../core/text/pathPattern.js';
import type { FoldedState } from '../../repo/past/api.js';
import { listDeletions } from '../../tree/versions/deleted.js';
import { isPresent } from './historyWords.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

type View = FoldedState['view'];

/** The name of a file is no pattern, even after its deletion: a second `wn rm` must not hit others. */
export function isPattern(repository: Repository, path: string): boolean {
  if (!isPathPattern(path) || isPresent(repository, path)) return false;
  return !listDeletions(repository.replica).some((deletion) => deletion.path === path);
}

export function filesMatching(view: View, pattern: string): readonly string[] {
  const matches = pathMatcher(pattern);
  return [...view.walk('')].flatMap(({ path, type }) =>
    type !== 'folder' && matches(path) ? path : [],
  );
}

/** Replaces each pattern by its files in `view`. Throws `not_found` if a pattern matches none. */
export function expandPatterns(
  repository: Repository,
  view: View,
  paths: readonly string[],
): readonly string[] {
  return paths.flatMap((path) => {
    if (view.entry(path) !== null || !isPattern(repository, path)) return path;
    const files = filesMatching(view, path);
    if (files.length > 0) return files;
    throw new WnError('not_found', `no committed file matches ${path}`, {
      safe: 'nothing was changed',
      hint: say`see ${wn('list')}, and for deleted files: ${wn('list', { deleted: true })}`,
    });
  });
}
