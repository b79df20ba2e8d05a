/** Tries an ignore file that doesn't apply to a workspace on some of its files. */
import { memoize } from '../../core/collections.js';
import type { OuterIgnoreFile, WorkDir } from '../../core/ports.js';
import { parentPath } from '../paths/names.js';
import { IgnoreRules } from './ignore.js';
import { rulesInFolder } from './ruleFiles.js';

/** The files that `file` would keep out. A `!NAME` in the workspace's own ignore files still wins. */
export function filesNamedBy(
  dir: WorkDir,
  file: OuterIgnoreFile,
  paths: readonly string[],
): readonly string[] {
  const root = IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, [file]);
  return paths
    .filter(ignoreTest(root, (folder, above) => above.enter(folder)))
    .filter(ignoreTest(root, (folder, above) => rulesInFolder(dir, folder, above)));
}

function ignoreTest(
  root: IgnoreRules,
  enter: (folder: string, above: IgnoreRules) => IgnoreRules,
): (path: string) => boolean {
  /** Null for an ignored folder. */
  const rulesIn = memoize(Infinity, (folder: string): IgnoreRules | null => {
    const above = folder === '' ? root : rulesIn(parentPath(folder));
    const isIgnored = above === null || (folder !== '' && above.ignores(folder, true));
    return isIgnored ? null : enter(folder, above);
  });
  return (path) => rulesIn(parentPath(path))?.ignores(path, false) ?? true;
}
