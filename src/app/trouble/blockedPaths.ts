/** Explains received changes that wait behind a local change which this device may not commit. */
import { type Repository } from '../workspace/repository.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { parentPath } from '../../tree/paths/names.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { FILE_CHANGE_RIGHTS } from '../../repo/author.js';

export interface BlockedPath {
  readonly path: string;
  readonly hint: string;
}

/** Finds the waiting paths that are blocked by a local change which this device may not commit. */
export async function blockedAmong(
  { replica, work }: Repository,
  waiting: readonly string[],
): Promise<readonly BlockedPath[]> {
  if (waiting.length === 0 || replica.author.may(FILE_CHANGE_RIGHTS, [replica.root])) return [];
  const { changes, denied } = await work.status();
  const edited = new Set(
    changes.filter(({ change }) => change === 'modified').map(({ path }) => path),
  );
  const paths = new Set(denied.map(({ path }) => path));
  const firstBelow = new Map(
    [...paths].reverse().flatMap((path) => pathsUpFrom(path).map((above) => [above, path])),
  );
  return [...new Set(waiting)].flatMap((path) => {
    const at = pathsUpFrom(path).findLast((each) => paths.has(each)) ?? firstBelow.get(path);
    if (at === undefined) return [];
    const hint = edited.has(at)
      ? discardHint(at, false)
      : `move ${pathAsShellArgument(at)} away, then run wn pull`;
    return [{ path, hint }];
  });
}

/** A path and the folders above it. */
function pathsUpFrom(path: string): readonly string[] {
  return path === '' ? [] : [path, ...pathsUpFrom(parentPath(path))];
}
