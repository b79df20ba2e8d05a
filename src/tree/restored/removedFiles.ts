/**
 * Corrects the tree state after the folder was removed or cleaned, so that `materialise.ts` writes the
 * files again as it does in a new copy. A commit would otherwise delete them on every device.
 */
import {
  beginReconcilingFiles,
  endReconcilingFiles,
  isReconcilingFiles,
  reconcileExistingFiles,
  type RenamedLocalFile,
} from '../commit/adoptFiles.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { isWrittenInPlace } from '../identity/inodes.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { compareWithDisk, statOf, unlessPathFault } from '../write/onDisk.js';
import type { WritePlanInput } from '../write/plan.js';
import { HeldVersions } from './heldVersions.js';

const APART_SUFFIX = 'new';

/** The paths that the removal can't have touched. */
export interface SparedPaths {
  /** Git tracks these, and the folder has survived. So a change of such a file is an edit or a delete. */
  readonly tracked: ReadonlySet<string>;
  /** The user can get these back from Git, and no commit takes them meanwhile. */
  readonly stashed: ReadonlySet<string>;
}

export interface RemovedFiles {
  /** False if every recorded file was still right. */
  readonly isAnyLost: boolean;
  /** Files that were made after the removal, and don't merge with the workspace's. */
  readonly apart: readonly RenamedLocalFile[];
}

/** `replaced`: the file was made after the removal, so it is no edit of the recorded version. */
type Fate =
  | { readonly is: 'missing' | 'replaced'; readonly entry: TreeEntry }
  | { readonly is: 'older'; readonly entry: TreeEntry; readonly hash: string };

/** Needs the lock. After a kill, it can run again. */
export async function forgetRemovedFiles(
  work: WorkCopy,
  state: TreeState,
  spared: SparedPaths,
): Promise<RemovedFiles> {
  const { replica, dir } = work;
  const { storage, clock } = replica.ports;
  const input = { replica, dir, state, schema: work.schemaInForce(), nowMs: () => clock.wallMs() };
  const versions = new HeldVersions(replica);
  const fates = [...state.entries.values()].flatMap(
    (entry) => unlessPathFault(() => fateOf(input, entry, spared, versions)) ?? [],
  );
  // In a copy that follows a tag, the folder's files are local edits, and aren't merged.
  const reconciles = fates.some(({ is }) => is === 'replaced') && work.followed.name === null;
  const isJoining = isReconcilingFiles(storage);
  if (reconciles && !isJoining) await beginReconcilingFiles(storage, APART_SUFFIX);
  for (const { entry } of fates) replica.markOutdated(entry.node);
  await replica.flush(null);
  await state.store(
    replica,
    fates.flatMap((fate) =>
      fate.is === 'older' ? { ...fate.entry, hash: fate.hash, stamp: null } : [],
    ),
    fates.flatMap(({ is, entry }) => (is === 'older' ? [] : entry.path)),
  );
  if (reconciles) await reconcileExistingFiles(input, work.heldFiles);
  const reconciled = reconciles && !isJoining ? await endReconcilingFiles(storage) : null;
  return {
    isAnyLost: fates.some(({ entry }) => entry.type !== 'folder'),
    apart: reconciled?.apart ?? [],
  };
}

/** Null if the entry is still right. */
function fateOf(
  { dir }: WritePlanInput,
  entry: TreeEntry,
  { tracked, stashed }: SparedPaths,
  versions: HeldVersions,
): Fate | null {
  const { path, node } = entry;
  if (stashed.has(path)) return null;
  const stat = statOf(dir, path);
  if (stat === null) return tracked.has(path) ? null : { is: 'missing', entry };
  const seen = compareWithDisk(dir, entry);
  if (seen.is === 'same' || (stat.birthtimeMs > 0 && isWrittenInPlace(entry, stat))) return null;
  // A runner also resets the files that Git tracks, whose versions are often out of date.
  const hash = seen.is === 'edited' ? seen.file.hash : entry.hash;
  if (hash !== entry.hash && versions.has(node, { path, hash, stat }))
    return { is: 'older', entry, hash };
  return tracked.has(path) ? null : { is: 'replaced', entry };
}
