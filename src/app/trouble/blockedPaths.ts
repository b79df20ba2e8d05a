/** Explains received changes that wait for a local file which no commit will take. */
import { type Repository } from '../workspace/repository.js';
import { discardHint } from '../../tree/commit/forbidden.js';
import { findPendingCommits } from '../../tree/commit/pendingFiles.js';
import { movesAmong } from '../../tree/scan/renames.js';
import { parentPath } from '../../tree/paths/names.js';
import { LocalPaths } from '../../tree/private/localPaths.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { blockingPath } from '../../tree/write/onDisk.js';
import { orNull } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { FILE_CHANGE_RIGHTS } from '../../repo/author.js';
import { withPendingHints } from '../strong/openCommits.js';
import { strongChangesAmong } from '../../tree/conflicts/strongChanges.js';

export interface BlockedPath {
  readonly path: string;
  readonly hint: UserText;
  /** True if the local file is ignored or kept back. Otherwise this device may not commit it. */
  readonly ignored?: true;
  /** True if only a strong commit can take the local change. `hint` then says why, too. */
  readonly strong?: true;
}

export async function blockedAmong(
  repository: Repository,
  waiting: readonly string[],
): Promise<readonly BlockedPath[]> {
  if (waiting.length === 0) return [];
  const ignored = blockedByIgnored(repository, await repository.work.treeState(), waiting);
  const explained = new Set(ignored.map(({ path }) => path));
  const rest = waiting.filter((path) => !explained.has(path));
  const denied = await blockedByDenied(repository, rest);
  for (const { path } of denied) explained.add(path);
  const strong = await blockedByStrong(
    repository,
    rest.filter((path) => !explained.has(path)),
  );
  for (const { path } of strong) explained.add(path);
  const renamed = await blockedByPendingRename(
    repository,
    rest.filter((path) => !explained.has(path)),
  );
  return [...ignored, ...denied, ...strong, ...renamed];
}

/** For these paths, the usual hint `wn commit` would send a part of a pending commit. */
export async function blockedByPendingRename(
  { replica, own }: Repository,
  waiting: readonly string[],
): Promise<readonly BlockedPath[]> {
  if (waiting.length === 0) return [];
  const places = { replica, dir: own.dir, state: await own.treeState() };
  const pending = await findPendingCommits(places, async () => (await own.status()).changes);
  const moves = movesAmong(pending.flatMap(({ changes }) => changes));
  const movedTo = new Map(moves.map(({ from, path }) => [from, path]));
  return waiting.flatMap((path) => {
    const node = replica.view.entry(path)?.node;
    const recorded = (node && places.state.pathOf(node)) ?? path;
    const [to] = pathsUpFrom(recorded).flatMap((at) => movedTo.get(at) ?? []);
    if (to === undefined) return [];
    const hint = say`it waits with your rename to ${workspacePath(to)}`;
    return [{ path, hint, strong: true }];
  });
}

/** Finds the waiting paths whose local change an ordinary commit would leave out. */
async function blockedByStrong(
  repository: Repository,
  waiting: readonly string[],
): Promise<readonly BlockedPath[]> {
  const { replica, work } = repository;
  if (waiting.length === 0 || replica.strong.index === 0) return [];
  const paths = new Set(waiting);
  const { needStrong } = await strongChangesAmong(work, (await work.status()).changes);
  return (await withPendingHints(repository, needStrong)).flatMap(({ path, why }) =>
    paths.has(path) ? { path, hint: why, strong: true } : [],
  );
}

/** Finds the waiting paths whose place is taken by files that stay on this device. */
export function blockedByIgnored(
  { replica, work: { dir } }: Repository,
  { entries }: TreeState,
  waiting: readonly string[],
): readonly BlockedPath[] {
  if (waiting.length === 0) return [];
  const local = new LocalPaths(replica.ports.storage, dir);
  return [...new Set(waiting)].flatMap((path) => {
    const type = replica.view.entry(path)?.type;
    const at = type === undefined ? null : orNull(() => blockingPath(dir, path, type));
    if (at === null || (entries.get(at)?.type ?? 'folder') !== 'folder') return [];
    if (orNull(() => local.hasAllOf(at)) !== true) return [];
    // Under another name in the workspace, the file might no longer be ignored.
    const hint = say`move your ${workspacePath(at)} out of the workspace, then run: ${wn('sync')}`;
    return [{ path, hint, ignored: true }];
  });
}

/** Finds the waiting paths that are blocked by a local change which this device may not commit. */
async function blockedByDenied(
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
      : say`move ${workspacePath(at)} away, then run ${wn('pull')}`;
    return [{ path, hint }];
  });
}

/** A path and the folders above it. */
function pathsUpFrom(path: string): readonly string[] {
  return path === '' ? [] : [path, ...pathsUpFrom(parentPath(path))];
}
