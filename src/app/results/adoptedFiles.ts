/** The result of joining a workspace from a folder that already held files. */
import type { WorkCopyWithoutCommit } from '../../tree/commit/edit.js';
import { FormerPaths } from '../../tree/paths/formerPath.js';
import type { RenamedLocalFile, ReconciledFiles } from '../../tree/commit/adoptFiles.js';

export const ADOPTED_FILES_SHAPE =
  '{equal, merged, newHere, newThere, differ: [{path, kept}], former?: [{path, now}]}';

export interface AdoptedFilesResult {
  readonly equal: number;
  readonly merged: readonly string[];
  /** The number of files that only this folder has. Excludes those in `differ`. */
  readonly newHere: number;
  readonly newThere: number;
  readonly differ: readonly RenamedLocalFile[];
  /** Files among `newHere` that the workspace once had at their paths. */
  readonly former?: readonly FormerFile[];
}

interface FormerFile {
  readonly path: string;
  /** Its path in the workspace today. Null if it was deleted. */
  readonly now: string | null;
}

export async function adoptedFilesResult(
  work: WorkCopyWithoutCommit,
  { equal, merged, newThere, apart }: ReconciledFiles,
): Promise<AdoptedFilesResult> {
  const { changes } = await work.status();
  const kept = new Set(apart.map((each) => each.kept));
  const added = changes.filter(({ path, change }) => change === 'added' && !kept.has(path));
  const files = added.filter(({ path }) => work.dir.stat(path)?.kind !== 'folder');
  const formerPaths = new FormerPaths(work.replica);
  const former = files.flatMap(({ path }) => {
    const node = formerPaths.at(path).at(-1);
    return node === undefined ? [] : [{ path, now: work.replica.view.pathOf(node) }];
  });
  const shown = { equal, merged, newHere: files.length, newThere, differ: apart };
  return former.length === 0 ? shown : { ...shown, former };
}
