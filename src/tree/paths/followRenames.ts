/** Finds a file or folder in an earlier state, in which it had another path. */
import type { NodeId } from '../../core/model/ids.js';
import { replicaOf, stateAtMoment, type FoldedState, type Moment } from '../../repo/past/api.js';
import type { ReplicaState } from '../../repo/replicaState.js';
import type { ViewEntry } from '../../repo/view.js';
import { FormerPaths } from './formerPath.js';
import { lastKnownPath } from './lastPath.js';
import { baseName, foldersAboveAny, joinPath, parentPath } from './names.js';

/**
 * What was at a path in `past`, or else what the path names in `wn log`, with its path in `past`.
 * Reads all worknodes if the path is free both then and now.
 */
export function entryThroughRenames(past: FoldedState, path: string): ViewEntry | null {
  const replica = replicaOf(past);
  const there = past.view.entry(path);
  if (there !== null || path === '' || past.view === replica.view) return there;
  for (const node of nodesNamedBy(replica, path)) {
    const entry = past.view.entryOf(node);
    if (entry !== null) return entry;
  }
  // The file may have been deleted and made again, in a folder that was renamed.
  const folder = entryThroughRenames(past, parentPath(path));
  return folder && past.view.entry(joinPath(folder.path, baseName(path)));
}

/** Those at the path now, or else those deleted there, or else those moved away. The latest comes first. */
function nodesNamedBy(replica: ReplicaState, path: string): readonly NodeId[] {
  const { index, view } = replica;
  const present = view.entry(path);
  if (present !== null) return present.united;
  const changedAt = (node: NodeId): string => view.record(node).updated ?? '';
  const deleted = index
    .nodes()
    .filter((node) => view.record(node).placed?.name === baseName(path))
    .filter((node) => lastKnownPath(view, node) === path)
    .sort((a, b) => (changedAt(a) > changedAt(b) ? -1 : 1));
  return deleted.length > 0 ? deleted : new FormerPaths(replica).at(path).toReversed();
}

/** For a restore, which writes an old version to the path that the user has named. */
export async function withRenamesFollowed<Of extends Moment>(
  replica: ReplicaState,
  moment: Of,
  paths: readonly string[],
): Promise<Of> {
  const past = await stateAtMoment(replica, moment);
  const formerPaths = new Map<string, string | null>();
  const follow = (path: string): boolean => {
    const former = entryThroughRenames(past, path)?.path;
    if (former !== undefined && former !== path) formerPaths.set(path, former);
    return former !== undefined || path === '';
  };
  // People make a folder, and move old files into it.
  const followInto = (path: string): boolean => {
    if (follow(path)) return true;
    const found = replica.view.children(path)?.filter((child) => followInto(child.path)) ?? [];
    if (found.length > 0) formerPaths.set(path, null);
    return found.length > 0;
  };
  await replica.progress.interruptible(() => {
    for (const path of paths) followInto(path);
    // A restore must know whether a deleted folder above was private.
    for (const folder of foldersAboveAny(paths)) follow(folder);
  });
  return formerPaths.size === 0 ? moment : { ...moment, formerPaths };
}
