/** Tries an ignore file that doesn't apply to a workspace on some of its paths. */
import { memoize } from '../../core/collections.js';
import type { NodeType } from '../../core/model/op.js';
import type { OuterIgnoreFile, WorkDir } from '../../core/ports.js';
import { parentPath } from '../paths/names.js';
import { IgnoreRules } from './ignore.js';
import { rulesInFolder } from './ruleFiles.js';

export interface PathWithType {
  readonly path: string;
  readonly type: NodeType;
}

/** The paths that `file` would keep out. A `!NAME` in the workspace's own ignore files still wins. */
export function pathsNamedBy(
  dir: WorkDir,
  file: OuterIgnoreFile,
  paths: readonly PathWithType[],
): readonly string[] {
  const root = IgnoreRules.root({ caseInsensitive: dir.rulesIgnoreCase() }, [file]);
  return paths
    .filter(ignoreTest(root, (folder, above) => above.enter(folder)))
    .filter(ignoreTest(root, (folder, above) => rulesInFolder(dir, folder, above)))
    .map(({ path }) => path);
}

function ignoreTest(
  root: IgnoreRules,
  enter: (folder: string, above: IgnoreRules) => IgnoreRules,
): (item: PathWithType) => boolean {
  /** Null for an ignored folder. */
  const rulesIn = memoize(Infinity, (folder: string): IgnoreRules | null => {
    const above = folder === '' ? root : rulesIn(parentPath(folder));
    const isIgnored = above === null || (folder !== '' && above.ignores(folder, true));
    return isIgnored ? null : enter(folder, above);
  });
  return ({ path, type }) => rulesIn(parentPath(path))?.ignores(path, type === 'folder') ?? true;
}
